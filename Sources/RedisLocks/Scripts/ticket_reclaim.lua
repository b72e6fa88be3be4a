-- RECLAIM TICKET: the RECLAIM of a ticket.
--
-- KEYS  the four of the queue, and the boot record
-- ARGV  as named below. `ttl` and `process` mean what they do in RECLAIM, and `token` is the holder's token
-- Reply EXTENDED or NOT_OURS
-- luacheck: read globals EXTENDED NOT_OURS server_time may_reclaim open_queue read_ticket check_permissions set_admitted drop save
-- luacheck: read globals is_current drop_ended has_room make_request create_queue join
local gate, tickets, order, expiries, record = unpack(KEYS)
local owner, ttl, attempt, weight, limit, number, channel, role, metadata, process, token = unpack(ARGV)
local request = make_request(attempt, weight, limit, number, channel, role, metadata)

local us = server_time()
if not may_reclaim(record, process, us / 1000) then return {NOT_OURS, us} end
local queue = open_queue(gate, tickets, order, expiries, owner)
if queue.mine and not is_current(queue.mine, request.attempt) then return {NOT_OURS, us} end
check_permissions(tickets, order, us, not queue.mine)
if not queue.totals then create_queue(queue) end
-- A holder does not come back for what a call has left unfinished, so all that has ended must go at once.
drop_ended(queue, math.huge, us)
if queue.mine then drop(queue, owner) end

-- A release or a renewal during the pause may have admitted waiters. Without a token they hold nothing, and go back to their places.
if not has_room(queue, request.weight, request.limit) then
  for _, id in ipairs(redis.call('ZRANGE', order, 0, queue.totals.admitted - 1)) do
    local ticket = read_ticket(queue, id)
    if not ticket.token then set_admitted(queue, id, ticket, false) end
  end
end

local is_reclaimed = not queue.is_shut_out and has_room(queue, request.weight, request.limit)
if is_reclaimed and ttl ~= '0' then
  join(queue, request, ttl, us)
  set_admitted(queue, owner, queue.mine, true)
  queue.mine.token = token
end
save(queue, us)
return {is_reclaimed and EXTENDED or NOT_OURS, us}
