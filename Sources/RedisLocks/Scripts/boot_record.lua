-- BOOT RECORD: reads the restart guard's fields, after replacing them if nobody else has done so.
--
-- KEYS  1 the boot record; for a write, 2 the sequence of tokens
-- ARGV  none to read only; or 1 the state that the client has read ('' for none), 2 the new state, 3 the end of the pause,
--       4 the time before which the server process has granted no lock (both in server ms)
-- Reply {{state, end of the pause}, TIME}
--
-- Why it is safe: the state includes the end of the pause, so a client never overwrites a pause that it has not seen.
-- luacheck: read globals may_reclaim
local fields = redis.call('HMGET', KEYS[1], 'state', 'pause_end')
local time = redis.call('TIME')
if ARGV[1] == (fields[1] or '') then
  local now, process = time[1] * 1000 + time[2] / 1000, string.match(ARGV[2], '^%S+ %S+')
  -- Tokens without a record show that somebody has had a lock, for example after a flush.
  local precedes_grants = now < math.min(ARGV[3] + 0, ARGV[4] + 0) and (fields[1] or redis.call('EXISTS', KEYS[2]) == 0)
  -- An open window moves with the end of its pause.
  local has_window = precedes_grants or may_reclaim(KEYS[1], process, now)
  redis.call('HSET', KEYS[1], 'state', ARGV[2], 'pause_end', ARGV[3])
  if has_window then redis.call('HSET', KEYS[1], 'reclaim', process .. ' ' .. ARGV[3]) end
  fields = {ARGV[2], ARGV[3]}
end
return {fields, time}
