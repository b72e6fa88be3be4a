-- OCCURRENCE: keeps the last occurrence of a periodic job that has run.
--
-- KEYS  1 the record: the occurrence, a space, and the id of the run that wrote it
-- ARGV  1 the occurrence (ms since 1970), 2 a value unique to this run, or '' to read only, 3 how far it may be ahead of this
--       server's clock (ms), 4 how long the record is kept (ms)
-- Reply 1 it is due (and recorded, with a run's id); 0 it, or a later one, has run; -1 it is too far ahead
--
-- Why it is safe: the record only grows, and of all runs of one occurrence only the first hears 1, however often it asks.
local time = redis.call('TIME')
if ARGV[1] - ARGV[3] > time[1] * 1000 + math.floor(time[2] / 1000) then return -1 end
local kept, mine = redis.call('GET', KEYS[1]), ARGV[1] .. ' ' .. ARGV[2]
if kept and kept ~= mine and (tonumber(string.match(kept, '^%d+')) or -1) >= tonumber(ARGV[1]) then return 0 end
if ARGV[2] == '' then return 1 end
-- A repetition names its occurrence instead of its period, and must not shorten the record of a yearly job.
redis.call('SET', KEYS[1], mine, 'PX', string.format('%.0f', math.max(ARGV[4] + 0, redis.call('PTTL', KEYS[1]))))
return 1
