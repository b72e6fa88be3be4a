-- FIRST START: keeps the earliest time at which a job's service has started.
--
-- KEYS  1 the first start
-- ARGV  1 the caller's start (ms since 1970), 2 how long it is kept (ms)
-- Reply the first start as it is afterwards
--
-- Why it is safe: the time only falls, so the order of the callers does not matter.
local kept = string.match(redis.call('GET', KEYS[1]) or '', '^%d+$')
if kept and tonumber(kept) <= tonumber(ARGV[1]) then return kept end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return ARGV[1]
