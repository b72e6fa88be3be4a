-- Part `queue`: changes the keys of a queue. The totals and the caller's own ticket, `mine`, are written only by `save`.
-- luacheck: ignore 211, read globals read_field

-- An admitted ticket's score is this plus its limit.
local ADMITTED = -2 ^ 32

-- '..' would keep only 14 digits.
local function digits(number) return string.format('%.0f', number) end

-- Ranks are best given as text, because Redis is slow to print a number.
local function member_at(key, rank) return redis.call('ZRANGE', key, rank, rank)[1] end

-- Returns the score, and also its member.
local function score_at(key, rank)
  local found = redis.call('ZRANGE', key, rank, rank, 'WITHSCORES')
  return found[2] + 0, found[1]
end

-- `holder` is the gate's value. `totals` and `mine` are false if they do not exist.
local function open_queue(gate, tickets, order, expiries, owner)
  local holder = redis.call('GET', gate)
  local totals = redis.call('EXISTS', tickets, order, expiries) == 3 and read_field(tickets, 'queue')
  local mine = totals and read_field(tickets, owner)
  return {gate = gate, tickets = tickets, order = order, expiries = expiries, owner = owner, holder = holder, totals = totals, mine = mine}
end

local function read_ticket(queue, id) return id == queue.owner and queue.mine or read_field(queue.tickets, id) end

local function write_field(tickets, field, value) redis.call('HSET', tickets, field, cjson.encode(value)) end

-- These commands change nothing. A server that is out of memory judges a script by its first write, and so refuses only new tickets.
-- And a user who may run just the plain lock's commands fails here, and not halfway.
local function check_permissions(tickets, order, us, needs_memory)
  if needs_memory then redis.call('ZADD', order, 'XX', '+inf', '') end
  redis.call('HDEL', tickets, '')
  redis.call('ZRANK', order, '')
  redis.call('PEXPIREAT', order, digits(math.floor(us / 1000) + 2 * 86400000))
end

local function set_expiry(queue, ttl, us) redis.call('ZADD', queue.expiries, digits(math.floor(us / 1000) + ttl), queue.owner) end

-- Admits a ticket, or takes its admission back. Either way it has no token.
local function set_admitted(queue, id, ticket, is_admitted)
  local totals, sign = queue.totals, is_admitted and 1 or -1
  ticket.admitted, ticket.token = is_admitted or nil, nil
  totals.admitted, totals.weight = totals.admitted + sign, totals.weight + sign * ticket.weight
  redis.call('ZADD', queue.order, is_admitted and digits(ADMITTED + ticket.limit) or ticket.number, id)
  if id ~= queue.owner then write_field(queue.tickets, id, ticket) end
end

local function drop(queue, id)
  local totals, ticket = queue.totals, read_ticket(queue, id)
  totals.count = totals.count - 1
  if ticket.admitted then totals.admitted, totals.weight = totals.admitted - 1, totals.weight - ticket.weight end
  if ticket.role ~= 'plain' then totals.explicit = totals.explicit - 1 end
  redis.call('HDEL', queue.tickets, id)
  redis.call('ZREM', queue.order, id)
  redis.call('ZREM', queue.expiries, id)
  if id == queue.owner then queue.mine = false end
end

-- Sets or deletes the gate, and lets all keys expire with the last ticket.
local function save(queue, us)
  local totals = queue.totals
  local has_gate = not queue.is_shut_out and not queue.is_broken
  local needs_gate = totals.admitted > 0 or queue.is_unfinished and totals.count > 0
  if has_gate and queue.holder and not needs_gate then redis.call('DEL', queue.gate) end
  if totals.count == 0 then return redis.call('DEL', queue.tickets, queue.order, queue.expiries) end
  if has_gate and needs_gate and not queue.holder then
    totals.gate = 'tickets:' .. digits(us)
    redis.call('SET', queue.gate, totals.gate)
  end
  write_field(queue.tickets, 'queue', totals)
  if queue.mine then write_field(queue.tickets, queue.owner, queue.mine) end
  local last = digits(score_at(queue.expiries, '-2') + 1)
  if has_gate and needs_gate then redis.call('PEXPIREAT', queue.gate, last) end
  redis.call('PEXPIREAT', queue.tickets, last)
  redis.call('PEXPIREAT', queue.order, last)
  redis.call('PEXPIREAT', queue.expiries, last)
end
