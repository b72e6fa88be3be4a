-- LEAVE: the RELEASE of a ticket, whether it holds or waits.
--
-- KEYS  the four of the queue
-- ARGV  the owner, and its attempt
-- Reply as RELEASE, the number of locks released: 1 if the ticket held the lock, else 0
-- luacheck: read globals BATCH server_time score_at open_queue check_permissions drop save is_current is_holding drop_ended admit
-- luacheck: read globals wake_newest_waiter
local gate, tickets, order, expiries = unpack(KEYS)
local owner, attempt = ARGV[1], ARGV[2] + 0

local queue = open_queue(gate, tickets, order, expiries, owner)
if not is_current(queue.mine, attempt) then return 0 end
local us = server_time()

-- The short path, for a live holder who has the only ticket.
local is_last = queue.totals.count == 1 and queue.holder == queue.totals.gate and is_holding(queue, attempt)
if is_last and score_at(expiries, '0') >= math.floor(us / 1000) then
  redis.call('DEL', gate, tickets, order, expiries)
  return 1
end

check_permissions(tickets, order, us, false)
drop_ended(queue, BATCH, us)
local held = is_holding(queue, attempt)
if queue.mine then drop(queue, owner) end
admit(queue)
wake_newest_waiter(queue)
save(queue, us)
return held and 1 or 0
