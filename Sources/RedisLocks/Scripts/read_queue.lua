-- READ QUEUE: who holds a name by a ticket, and how many wait. It writes nothing.
--
-- KEYS  the first four of QUEUE
-- Reply {waiting, admitted, the first 100 holders}, each {token, weight, limit, ms left, metadata or nil, what follows the
--       digits of its owner value}
local function read(field)
  local text = redis.call('HMGET', KEYS[2], field)[1]
  return text and cjson.decode(text)
end

local queue = redis.call('EXISTS', KEYS[2], KEYS[3], KEYS[4]) == 3 and read('queue')
if not queue then return {0, 0, {}} end
local waiting, admitted, holders = queue.count - queue.admitted, queue.admitted, {}
if admitted == 0 or redis.call('GET', KEYS[1]) ~= queue.gate then return {waiting, 0, {}} end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for _, id in ipairs(redis.call('ZRANGE', KEYS[3], 0, math.min(admitted, 100) - 1)) do
  local ticket, left = read(id), redis.call('ZSCORE', KEYS[4], id) - now
  if left < 0 then
    admitted = admitted - 1
  elseif ticket.token and not ticket.proposed then
    local metadata = ticket.role == 'candidate' and ticket.metadata
    holders[#holders + 1] = {ticket.token, ticket.weight, ticket.limit, left, metadata, string.sub(id, 41, 304)}
  end
end
return {waiting, admitted, holders}
