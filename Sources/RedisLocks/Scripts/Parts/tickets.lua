-- Part `tickets`: the format of a name's queue, which has four keys.
--   gate      the name itself. While tickets are admitted, its value is the totals' `gate`, which keeps plain locks out
--   tickets   a hash of JSON values: each owner's ticket, and the totals in the field 'queue'
--   order     a sorted set of the owners: first the admitted ones by their limits, then the waiting ones by their numbers
--   expiries  a sorted set of the owners by the ms at which their tickets expire
-- A queue that has lost one of the last three counts as missing.
-- luacheck: ignore 211

local function read_field(tickets, field)
  local text = redis.call('HMGET', tickets, field)[1]
  return text and cjson.decode(text)
end
