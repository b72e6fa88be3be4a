-- READ HOLDER: whether a key is a lock of ours, and who holds it. It writes nothing, and tells no other part of any value.
--
-- KEYS  1 the name
-- ARGV  1 is there if the value may be large
-- Reply {ms left, by}: by is 'queue' if tickets hold it, ':holder:' and a name, or '' for an owner value without a name;
--       {} for a key that is missing, never expires, or has any other value
local left = redis.call('PTTL', KEYS[1])
-- GET would copy a large value. A user who may not run STRLEN goes without this check.
if left < 0 or ARGV[1] and (tonumber(redis.pcall('STRLEN', KEYS[1])) or 0) > 304 then return {} end
local value = redis.pcall('GET', KEYS[1])
if type(value) ~= 'string' or #value > 304 then return {} end
if string.find(value, '^tickets:%d+$') then return {left, 'queue'} end
local digits, suffix = string.match(value, '^([0-9a-f]*)(.*)$')
if #digits ~= 40 or suffix ~= '' and string.sub(suffix, 1, 8) ~= ':holder:' then return {} end
return {left, suffix}
