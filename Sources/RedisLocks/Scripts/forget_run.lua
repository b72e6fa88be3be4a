-- FORGET RUN: sets the record of a periodic job back to just before an occurrence, if that is the last one.
--
-- KEYS  1 the record that OCCURRENCE keeps
-- ARGV  1 the occurrence (ms since 1970)
-- Reply the record as it is afterwards, or nil
--
-- Why it is safe: the caller holds the job's lock. Earlier occurrences stay done, and a repetition changes nothing.
local left = redis.call('PTTL', KEYS[1])
if left > 0 and string.match(redis.call('GET', KEYS[1]), '^%d+') == ARGV[1] then
  redis.call('SET', KEYS[1], string.format('%.0f forgotten', ARGV[1] - 1), 'PX', left)
end
return redis.call('GET', KEYS[1])
