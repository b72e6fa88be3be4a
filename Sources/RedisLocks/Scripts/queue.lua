-- QUEUE: one operation on the tickets of a name. ACQUIRE stands before it as the function `acquire`, for tokens and the restart guard.
--
-- KEYS  1 the name (the gate), 2 the tickets, 3 their order, 4 their expiries; for take and try 5, 6 those of a nameless ACQUIRE;
--       for reclaim 5 the boot record
-- ARGV  1 the operation, 2 owner, 3 attempt, 4 ttl ms; for take and try 5 weight, 6 limit, 7 number (0: the next one),
--       8 the channel that wakes the owner, or '', 9 role (plain, explicit or candidate), 10 metadata, 11 ... those of ACQUIRE;
--       for reclaim 5 ... 10 the same, 11 the holder's token, 12 the server process
--   take   joins the queue or stays in it, and gets a token if it is admitted
--   try    the same, but leaves no ticket that waits
--   renew  as EXTEND
--   leave  as RELEASE
--   reclaim  as RECLAIM
--   yield  gives an admission back and keeps the place: for one of several nodes, when the others did not agree
-- Reply to take and try: as ACQUIRE; {-3, '', 0, server us} if the queue is full; or, if the ticket is not admitted,
--       {3, number, ms until something expires (0: ask again at once), position, whether a plain lock has the name,
--        whether the owner will be woken, a holder's name as ACQUIRE tells it, server us}
--       During a pause or a lone node's quarantine, take keeps its ticket, but admits nobody, and replies as ACQUIRE does then
--
-- Why it is safe: a ticket is admitted only while the gate keeps plain locks out, and only if all admitted weights stay within the
-- smallest of their limits. A ticket ignores attempts older than its last, so a late yield cannot take back a later vote.
-- luacheck: read globals acquire may_reclaim
local BATCH, MOST_WAITING = 100, 10000
-- Admitted tickets are sorted before all numbers, by their limits.
local ADMITTED = -2 ^ 32

local gate, tickets, order, expiries = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local operation, owner, attempt, role = ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[9]
local asks = operation == 'take' or operation == 'try'
local reclaims = operation == 'reclaim'
local time = redis.call('TIME')
local us = time[1] * 1000000 + time[2]
local now = math.floor(us / 1000)
local refusal = asks and {0, '', -1, us} or (operation == 'renew' or reclaims) and {0, us} or 0
if reclaims and not may_reclaim(KEYS[5], ARGV[12], now) then return refusal end

local function digits(number) return string.format('%.0f', number) end

local function read(field)
  local text = redis.call('HMGET', tickets, field)[1]
  return text and cjson.decode(text)
end

local function write(field, value) redis.call('HSET', tickets, field, cjson.encode(value)) end

local function member(key, rank)
  local found = redis.call('ZRANGE', key, rank, rank, 'WITHSCORES')
  return found[1], tonumber(found[2])
end

local function tokens(count)
  local arguments = {unpack(ARGV, 11)}
  arguments[4] = count
  return acquire({KEYS[5], KEYS[6]}, arguments)
end

-- These change nothing. A server that is out of memory judges a script by its first write, and so refuses only new tickets. And a user
-- who may run just the plain lock's commands fails here, and not halfway.
local function check_permissions(needs_memory)
  if needs_memory then redis.call('ZADD', order, 'XX', '+inf', '') end
  redis.call('HDEL', tickets, '')
  redis.call('ZRANK', order, '')
  redis.call('PEXPIREAT', order, digits(now + 2 * 86400000))
end

local function set_token(ticket, reply)
  ticket.token = digits(math.max(tonumber(ticket.token or 0), tonumber(reply[1] == 1 and reply[2] or ARGV[12])))
  ticket.proposed = reply[1] == 2 or nil                     -- refused here: only a renewal shows that other nodes accepted it
end

-- The short way in, for a free name. It writes what the full logic below would, with half the commands, and leaves errors to that.
local may_enter = asks and role ~= 'plain' and not ARGV.pause and ARGV[5] + 0 <= ARGV[6] + 0
local is_free = may_enter and redis.call('EXISTS', gate, tickets, order, expiries) == 0
local grant = is_free and select(2, pcall(tokens, '1'))
if type(grant) == 'table' and (grant[1] == 1 or grant[1] == 2) then
  check_permissions(grant[1] == 2)                           -- a refused token was not written
  local number, last = digits(us), digits(now + ARGV[4] + 1)
  local ticket = {weight = ARGV[5] + 0, limit = ARGV[6] + 0, role = role, metadata = ARGV[10], attempt = attempt,
                  channel = ARGV[8], number = ARGV[7] ~= '0' and ARGV[7] or number, admitted = true}
  local queue = {count = 1, explicit = 1, admitted = 1, weight = ticket.weight, number = number, gate = 'tickets:' .. number}
  set_token(ticket, grant)
  redis.call('ZADD', order, '+inf', '', digits(ADMITTED + ticket.limit), owner)
  redis.call('ZADD', expiries, '+inf', '', digits(now + ARGV[4]), owner)
  redis.call('HSET', tickets, 'queue', cjson.encode(queue), owner, cjson.encode(ticket))
  redis.call('SET', gate, queue.gate)
  for i = 1, 4 do redis.call('PEXPIREAT', KEYS[i], last) end
  return grant
end

local pause = ARGV.pause or asks and ARGV[15] ~= '0' and tokens('0')
-- One of several nodes keeps no ticket meanwhile, for the others may grant it, and its holder would not release it here.
if pause and (operation ~= 'take' or ARGV[12] ~= '0') then return pause end
refusal = pause or refusal

local holder = redis.call('GET', gate)
local queue = redis.call('EXISTS', tickets, order, expiries) == 3 and read('queue')
local mine = queue and read(owner)
if mine and mine.attempt > attempt then return refusal end
-- Plain locks join only the tickets of explicit modes, so that the queue ends with those.
if not mine and not reclaims and (not asks or role == 'plain' and not (queue and queue.explicit > 0)) then return refusal end

-- The short way out, for a live holder who has the only ticket.
local is_last = operation == 'leave' and queue.count == 1 and mine.token and mine.attempt == attempt and holder == queue.gate
if is_last and select(2, member(expiries, 0)) >= now then
  redis.call('DEL', gate, tickets, order, expiries)
  return 1
end

check_permissions(not mine)

if not queue then
  queue = {count = 0, explicit = 0, admitted = 0, weight = 0, number = '0'}
  redis.call('DEL', tickets, order, expiries)
  -- The sets never become empty: while its slot is moved, a script fails on a key that has vanished.
  redis.call('ZADD', order, '+inf', '')
  redis.call('ZADD', expiries, '+inf', '')
end

-- A holder does not come back for what a batch has left, so all that has ended must go at once.
local steps = reclaims and -math.huge or 0
local function may_step()
  steps = steps + 1
  return steps <= BATCH
end

local function set_admitted(ticket, sign)
  ticket.admitted, ticket.token = sign > 0 or nil, nil
  queue.admitted, queue.weight = queue.admitted + sign, queue.weight + sign * ticket.weight
end

local function drop(id)
  local ticket = id == owner and mine or read(id)
  if ticket.admitted then set_admitted(ticket, -1) end
  queue.count = queue.count - 1
  if ticket.role ~= 'plain' then queue.explicit = queue.explicit - 1 end
  redis.call('HDEL', tickets, id)
  redis.call('ZREM', order, id)
  redis.call('ZREM', expiries, id)
  if id == owner then mine = nil end
end

-- Who breaks the lock deletes the gate, and that ends all holders.
while queue.admitted > 0 and holder ~= queue.gate and may_step() do drop((member(order, 0))) end
local is_broken = queue.admitted > 0 and holder ~= queue.gate
local is_shut_out = holder and holder ~= queue.gate
while queue.count > 0 do
  local id, expiry = member(expiries, 0)
  if expiry >= now or not may_step() then break end
  drop(id)
end

local function has_room(weight, limit)
  if queue.admitted > 0 then limit = math.min(limit, select(2, member(order, 0)) - ADMITTED) end
  return queue.weight + weight <= limit
end

local function admit()
  while not pause and not reclaims and not is_shut_out and queue.admitted < queue.count do
    local id = member(order, queue.admitted)
    local ticket = id == owner and mine or read(id)
    if not has_room(ticket.weight, ticket.limit) or not may_step() then return end
    if id ~= owner and ticket.channel ~= '' and redis.pcall('PUBLISH', ticket.channel, ticket.yielded and '' or id) == 0 then
      drop(id)                                               -- nobody listens: its process has ended
    elseif ticket.yielded then
      return                                                 -- it comes in by asking, so that an older one can still get before it
    else
      set_admitted(ticket, 1)
      redis.call('ZADD', order, digits(ADMITTED + ticket.limit), id)
      if id ~= owner then write(id, ticket) end
    end
  end
end

local function join()
  if not mine then
    mine = {weight = tonumber(ARGV[5]), limit = tonumber(ARGV[6]), role = role, metadata = ARGV[10]}
    queue.count, queue.number = queue.count + 1, digits(math.max(us, queue.number + 1))
    if role ~= 'plain' then queue.explicit = queue.explicit + 1 end
  end
  mine.number = ARGV[7] ~= '0' and ARGV[7] or mine.number or queue.number
  mine.attempt, mine.channel, mine.yielded = attempt, ARGV[8], nil
  -- A release during the pause may have admitted it before older tickets were restored.
  if pause and mine.admitted and not mine.token then set_admitted(mine, -1) end
  if not mine.admitted then redis.call('ZADD', order, mine.number, owner) end
  redis.call('ZADD', expiries, digits(now + ARGV[4]), owner)
end

-- A release or a renewal during the pause may have admitted waiters. Without a token they hold nothing, and go back to their places.
local function revoke_admissions()
  for _, id in ipairs(redis.call('ZRANGE', order, 0, queue.admitted - 1)) do
    local ticket = read(id)
    if not ticket.token then
      set_admitted(ticket, -1)
      redis.call('ZADD', order, ticket.number, id)
      write(id, ticket)
    end
  end
end

local function reclaim()
  local weight, limit = tonumber(ARGV[5]), tonumber(ARGV[6])
  if mine then drop(owner) end
  if not has_room(weight, limit) then revoke_admissions() end
  if is_shut_out or not has_room(weight, limit) then return refusal end
  if ARGV[4] ~= '0' then
    join()
    set_admitted(mine, 1)
    mine.token = ARGV[11]
    redis.call('ZADD', order, digits(ADMITTED + limit), owner)
  end
  return {1, us}
end

local function place()
  local wait = select(2, member(expiries, 0)) - now
  local left = is_shut_out and redis.call('PTTL', gate) or -1
  if left >= 0 then wait = math.min(wait, left) end
  local position = math.max(redis.call('ZRANK', order, owner) - queue.admitted + 1, 1)
  local first = is_shut_out and holder or queue.admitted > 0 and member(order, 0) or ''
  local name = string.find(string.sub(first, 1, 48), '^%x+:holder:$') and string.sub(first, 41, 304) or ''
  return {3, mine.number, steps > BATCH and 0 or wait + 1, position, is_shut_out and 1 or 0, mine.channel ~= '' and 1 or 0, name, us}
end

local function save()
  local has_gate = not is_shut_out and not is_broken
  local needs_gate = queue.admitted > 0 or steps > BATCH and queue.count > 0
  if has_gate and holder and not needs_gate then redis.call('DEL', gate) end
  if queue.count == 0 then return redis.call('DEL', tickets, order, expiries) end
  if has_gate and needs_gate and not holder then
    queue.gate = 'tickets:' .. digits(us)
    redis.call('SET', gate, queue.gate)
  end
  write('queue', queue)
  if mine then write(owner, mine) end
  local last = digits(select(2, member(expiries, -2)) + 1)
  for i = has_gate and needs_gate and 1 or 2, 4 do redis.call('PEXPIREAT', KEYS[i], last) end
end

local reply = refusal
local holds = mine and mine.token and mine.attempt == attempt and not is_broken
if operation == 'take' and not mine and role ~= 'plain' and queue.count - queue.admitted >= MOST_WAITING then
  reply = {-3, '', 0, us}
elseif asks then
  join()
elseif reclaims then
  reply = reclaim()
elseif operation == 'renew' and holds then
  redis.call('ZADD', expiries, digits(now + ARGV[4]), owner)
  reply, mine.proposed = {1, us}, nil
elseif operation == 'leave' and mine then
  drop(owner)
  reply = holds and 1 or 0
elseif operation == 'yield' and mine and mine.admitted then
  set_admitted(mine, -1)
  mine.yielded = true
  redis.call('ZADD', order, mine.number, owner)
end
admit()
-- Only who asks comes back for what the batch has left. Of the waiters, the newest is the likeliest to live.
if steps > BATCH and not asks and queue.admitted < queue.count then
  local id = member(order, -2)
  local channel = read(id).channel
  if channel ~= '' then redis.pcall('PUBLISH', channel, id) end
end
local is_granted = asks and mine and mine.admitted and not is_broken
if asks and mine and not is_granted then
  reply = place()
  if operation == 'try' then
    drop(owner)
    admit()
  end
end
save()
if pause or not is_granted then return pause or reply end

-- Last, when the queue is whole: this fails on a key of another type.
reply = tokens('1')
if (reply[1] == 1 or reply[1] == 2) and redis.call('EXISTS', tickets) == 1 then
  set_token(mine, reply)
  write(owner, mine)
end
return reply
