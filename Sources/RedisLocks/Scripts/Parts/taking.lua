-- Part `taking`: a ticket's token, or its place if it has to wait.
-- luacheck: ignore 211, read globals ADMITTED digits member_at score_at check_names

-- A token that this node has refused is only `proposed`, until a renewal shows that other nodes have accepted it.
local function set_token(ticket, status, token, top)
  ticket.proposed = status == 'passed' or nil
  ticket.token = digits(math.max(ticket.token or 0, ticket.proposed and top or token))
end

-- The short path for a free name. It writes what `create_queue`, `join`, `admit` and `save` would, with half the commands.
local function create_with_holder(gate, tickets, order, expiries, owner, ticket, ttl, us)
  local number, expiry = digits(us), math.floor(us / 1000) + ttl
  local totals = {count = 1, explicit = 1, admitted = 1, weight = ticket.weight, number = number, gate = 'tickets:' .. number}
  if ticket.number == '0' then ticket.number = number end
  ticket.admitted = true
  redis.call('ZADD', order, '+inf', '', digits(ADMITTED + ticket.limit), owner)
  redis.call('ZADD', expiries, '+inf', '', digits(expiry), owner)
  redis.call('HSET', tickets, 'queue', cjson.encode(totals), owner, cjson.encode(ticket))
  redis.call('SET', gate, totals.gate)
  local last = digits(expiry + 1)
  for _, key in ipairs({gate, tickets, order, expiries}) do redis.call('PEXPIREAT', key, last) end
end

-- Returns the reply for a ticket that has to wait.
local function describe_place(queue, us)
  local mine, admitted = queue.mine, queue.totals.admitted
  local wait, holder = score_at(queue.expiries, '0') - math.floor(us / 1000), ''
  local plain_lock = queue.is_shut_out and check_names({queue.gate}, 1, nil, us)
  if plain_lock then
    local status, left, name = unpack(plain_lock)
    if left >= 0 then wait = math.min(wait, left) end
    if status == 'held' then holder = name end
  elseif admitted > 0 then
    holder = string.sub(member_at(queue.order, '0'), 41, 304)
  end
  local position = math.max(redis.call('ZRANK', queue.order, queue.owner) - admitted + 1, 1)
  return {'queued', mine.number, queue.is_unfinished and 0 or wait + 1, position, queue.is_shut_out and 1 or 0,
          mine.channel ~= '' and 1 or 0, holder, us}
end
