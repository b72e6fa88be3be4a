-- YIELD: gives an admission back, and keeps the ticket's place. It is for one of several nodes, when the others did not agree.
--
-- KEYS  the four of the queue
-- ARGV  the owner, and its attempt
-- Reply 0, as RELEASE when it has deleted nothing
-- luacheck: read globals BATCH server_time open_queue check_permissions set_admitted save is_current drop_ended admit wake_newest_waiter
local gate, tickets, order, expiries = unpack(KEYS)
local owner, attempt = ARGV[1], ARGV[2] + 0

local queue = open_queue(gate, tickets, order, expiries, owner)
if not is_current(queue.mine, attempt) then return 0 end
local us = server_time()
check_permissions(tickets, order, us, false)
drop_ended(queue, BATCH, us)

if queue.mine and queue.mine.admitted then
  queue.mine.yielded = true
  set_admitted(queue, owner, queue.mine, false)
end
admit(queue)
wake_newest_waiter(queue)
save(queue, us)
return 0
