-- BOOT RECORD: reads the automatic restart guard's fields, after replacing them if nobody else has done so.
--
-- KEYS  1 the boot record
-- ARGV  none to read only; or 1 the state that the client has read ('' for none), 2 the new state, 3 the end of the pause (server ms)
-- Reply {{state, end of the pause}, TIME}
--
-- Why it is safe: the state includes the end of the pause, so a client never overwrites a pause that it has not seen.
local fields = redis.call('HMGET', KEYS[1], 'state', 'pause_end')
local time = redis.call('TIME')
if ARGV[1] == (fields[1] or '') then
  redis.call('HSET', KEYS[1], 'state', ARGV[2], 'pause_end', ARGV[3])
  fields = {ARGV[2], ARGV[3]}
end
return {fields, time}
