-- Part `replies`: a reply begins with its status, and ends with the server's time in us.
--   {'granted', the last token of the block, us}
--   {'passed', the last token that the node has accepted, us}: the owner has the names, but no token yet
--   {'held', ms left or -1 if unknown, a holder's name or '', us}
--   {'held', ms left, a holder's name or '', for how many us the waiter should be quiet, us}
--   {'held_by_tickets', ms left or -1 if unknown, us}
--   {'paused', ms left, us}: a guard forbids all grants
--   {'other_term', us}
--   {'queue_is_full', us}
--   {'queued', the ticket's number, ms until something expires or 0 to ask again at once, position, whether a plain lock has the
--    name, whether the owner will be woken, a holder's name or '', us}
-- luacheck: ignore 211
local EXTENDED, NOT_OURS = 1, 0   -- as EXTEND replies
local EXHAUSTED = 'EXHAUSTED fencing tokens'

local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000000 + time[2]
end
