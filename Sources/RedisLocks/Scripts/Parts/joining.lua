-- Part `joining`: how a ticket enters a queue.
-- luacheck: ignore 211, read globals digits set_expiry

-- `number` sorts the queue, and is '0' for the next one. `channel` wakes the owner, unless it is ''. `role` is plain, explicit or candidate.
local function make_request(attempt, weight, limit, number, channel, role, metadata)
  return {attempt = attempt + 0, weight = weight + 0, limit = limit + 0, number = number, channel = channel, role = role, metadata = metadata}
end

local function create_queue(queue)
  queue.totals = {count = 0, explicit = 0, admitted = 0, weight = 0, number = '0'}
  redis.call('DEL', queue.tickets, queue.order, queue.expiries)
  -- The sets never become empty: while its slot is moved, a script fails on a key that has vanished.
  redis.call('ZADD', queue.order, '+inf', '')
  redis.call('ZADD', queue.expiries, '+inf', '')
end

-- Adds the caller's ticket, or updates it.
local function join(queue, request, ttl, us)
  local totals, mine = queue.totals, queue.mine
  if not mine then
    totals.count, totals.number = totals.count + 1, digits(math.max(us, totals.number + 1))
    if request.role ~= 'plain' then totals.explicit = totals.explicit + 1 end
    mine = {weight = request.weight, limit = request.limit, role = request.role, metadata = request.metadata, number = totals.number}
    queue.mine = mine
  end
  if request.number ~= '0' then mine.number = request.number end
  mine.attempt, mine.channel, mine.yielded = request.attempt, request.channel, nil
  if not mine.admitted then redis.call('ZADD', queue.order, mine.number, queue.owner) end
  set_expiry(queue, ttl, us)
end
