-- RECLAIM: writes a lease back to a server process that has lost it.
--
-- KEYS  n names; the tickets and the order of each one's queue; the boot record
-- ARGV  1 owner, 2 ttl ms, or 0 if the holder has released the lease, 3 the server process, as the boot record names it
-- Reply as EXTEND
--
-- Why it is safe: while the window is open, this process has granted the names to nobody who waits for its pause to end.
-- luacheck: read globals may_reclaim
local n = (#KEYS - 1) / 3
local time = redis.call('TIME')
local us = time[1] * 1000000 + time[2]
if not may_reclaim(KEYS[#KEYS], ARGV[3], us / 1000) then return {0, us} end

local function read(tickets, field) return cjson.decode(redis.call('HMGET', tickets, field)[1] or '{}') end

-- A queue takes the name as soon as it admits a ticket, but that ticket holds nothing until it has a token.
local function has_only_waiters(holder, tickets, order)
  local queue = read(tickets, 'queue')
  if holder ~= queue.gate then return false end
  for _, id in ipairs(redis.call('ZRANGE', order, 0, queue.admitted)) do
    if read(tickets, id).token then return false end
  end
  return true
end

for i = 1, n do
  local holder = redis.call('GET', KEYS[i])
  if holder and holder ~= ARGV[1] and not has_only_waiters(holder, KEYS[n + 2 * i - 1], KEYS[n + 2 * i]) then return {0, us} end
end
for i = 1, n do
  if ARGV[2] ~= '0' then
    redis.call('SET', KEYS[i], ARGV[1], 'PX', ARGV[2])
  elseif redis.call('GET', KEYS[i]) == ARGV[1] then
    redis.call('DEL', KEYS[i])
  end
end
return {1, us}
