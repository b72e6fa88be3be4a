-- RENEW: the EXTEND of a ticket.
--
-- KEYS  the four of the queue
-- ARGV  the owner, its attempt, and the ttl in ms
-- Reply EXTENDED or NOT_OURS
-- luacheck: read globals EXTENDED NOT_OURS BATCH server_time open_queue check_permissions set_expiry save
-- luacheck: read globals is_current is_holding drop_ended admit wake_newest_waiter
local gate, tickets, order, expiries = unpack(KEYS)
local owner, attempt, ttl = ARGV[1], ARGV[2] + 0, ARGV[3]

local us = server_time()
local queue = open_queue(gate, tickets, order, expiries, owner)
if not is_current(queue.mine, attempt) then return {NOT_OURS, us} end
check_permissions(tickets, order, us, false)
drop_ended(queue, BATCH, us)

local holds = is_holding(queue, attempt)
if holds then
  set_expiry(queue, ttl, us)
  queue.mine.proposed = nil
end
admit(queue)
wake_newest_waiter(queue)
save(queue, us)
return {holds and EXTENDED or NOT_OURS, us}
