-- READ QUEUE: who holds a name by a ticket, and how many wait. It writes nothing.
--
-- KEYS  the four of the queue
-- Reply {waiting, admitted, the first 100 holders}, each {token, weight, limit, ms left, metadata or nil, what follows the
--       digits of its owner value}
-- luacheck: read globals read_field
local gate, tickets, order, expiries = KEYS[1], KEYS[2], KEYS[3], KEYS[4]

local totals = redis.call('EXISTS', tickets, order, expiries) == 3 and read_field(tickets, 'queue')
if not totals then return {0, 0, {}} end
local waiting, admitted, holders = totals.count - totals.admitted, totals.admitted, {}
if admitted == 0 or redis.call('GET', gate) ~= totals.gate then return {waiting, 0, {}} end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for _, id in ipairs(redis.call('ZRANGE', order, 0, math.min(admitted, 100) - 1)) do
  local ticket, left = read_field(tickets, id), redis.call('ZSCORE', expiries, id) - now
  if left < 0 then
    admitted = admitted - 1
  elseif ticket.token and not ticket.proposed then
    local metadata = ticket.role == 'candidate' and ticket.metadata
    holders[#holders + 1] = {ticket.token, ticket.weight, ticket.limit, left, metadata, string.sub(id, 41, 304)}
  end
end
return {waiting, admitted, holders}
