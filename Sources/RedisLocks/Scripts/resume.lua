-- RESUME: takes over the name of a detached lease, under a new owner value and with a new fencing token.
--
-- KEYS  as ACQUIRE, for one name
-- ARGV  as ACQUIRE, and then the handle: the 40 digits with which the detached lease's owner value begins
-- Reply as ACQUIRE; 0 also for a name that is free
--
-- Why it is safe: the first taker replaces the value that the handle matches, so each node lets one taker through.
-- luacheck: globals acquire
local handle = table.remove(ARGV)
if #handle ~= 40 or string.find(handle, '[^0-9a-f]') then return redis.error_reply('ERR the handle is not 40 hexadecimal digits') end
local holder = redis.call('GET', KEYS[1]) or ''
if holder ~= ARGV[1] and string.sub(holder, 1, 40) ~= handle then
  local time = redis.call('TIME')
  return {0, '', -1, time[1] * 1000000 + time[2]}
end
-- The token comes first, so that the handle stays valid if the node refuses.
local reply = acquire({KEYS[2], KEYS[3]}, ARGV)
if reply[1] == 1 or reply[1] == 2 then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3]) end
return reply
