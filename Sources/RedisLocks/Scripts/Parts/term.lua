-- Part `term`: the failover guard. A master grants only in the term that the client knows, and only after that term's pause.
--
-- Why it is safe: the term is read in the script that grants, so no connection and no proxy can carry a request across a promotion.
-- luacheck: ignore 211

-- Returns the refusal, if there is one. `term` is a master_replid, and `pause_end` is in ms of this server's clock.
local function check_term(term, pause_end, us)
  local info = redis.call('INFO', 'replication')
  if not string.find(info, 'master_replid:' .. term .. '\r', 1, true) then return {'other_term', us} end
  local left = pause_end - math.floor(us / 1000)
  if left > 0 then return {'paused', left, us} end
end
