-- RECLAIM: writes a lease back to a server process that has lost it.
--
-- KEYS  n names; the tickets and the order of each one's queue; the boot record
-- ARGV  the owner, the ttl in ms or 0 if the holder has released the lease, and the server process as the boot record names it
-- Reply EXTENDED or NOT_OURS
--
-- Why it is safe: while the window is open, this process has granted the names to nobody who waits for its pause to end.
-- luacheck: read globals EXTENDED NOT_OURS server_time may_reclaim read_field
local keys, n, record = KEYS, (#KEYS - 1) / 3, KEYS[#KEYS]
local owner, ttl, process = ARGV[1], ARGV[2], ARGV[3]

local us = server_time()
if not may_reclaim(record, process, us / 1000) then return {NOT_OURS, us} end

-- A queue takes the name as soon as it admits a ticket, but that ticket holds nothing until it has a token.
local function has_only_waiters(holder, tickets, order)
  local totals = read_field(tickets, 'queue')
  if not totals or holder ~= totals.gate then return false end
  for _, id in ipairs(redis.call('ZRANGE', order, 0, totals.admitted)) do
    local ticket = read_field(tickets, id)
    if ticket and ticket.token then return false end
  end
  return true
end

for i = 1, n do
  local name, tickets, order = keys[i], keys[n + 2 * i - 1], keys[n + 2 * i]
  local holder = redis.call('GET', name)
  if holder and holder ~= owner and not has_only_waiters(holder, tickets, order) then return {NOT_OURS, us} end
end
for i = 1, n do
  local name = keys[i]
  if ttl ~= '0' then
    redis.call('SET', name, owner, 'PX', ttl)
  elseif redis.call('GET', name) == owner then
    redis.call('DEL', name)
  end
end
return {EXTENDED, us}
