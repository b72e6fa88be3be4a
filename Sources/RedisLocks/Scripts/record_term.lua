-- RECORD TERM: keeps the end of a term's pause, for other clients and for the next term.
--
-- KEYS  1 the hash of terms
-- ARGV  1 the term (master_replid), 2 the end of its pause (ms of this server's clock)
-- Reply the end that is kept; nil in another term
--
-- Why it is safe: every end that a client has found is late enough, so the earliest is. To forget a term costs a pause at most.
local info = redis.call('INFO', 'replication')
if not string.find(info, 'master_replid:' .. ARGV[1] .. '\r', 1, true) then return false end
local kept = redis.call('HGET', KEYS[1], ARGV[1])
if (tonumber(kept or '') or math.huge) <= tonumber(ARGV[2]) then return kept end
if redis.call('HLEN', KEYS[1]) >= 64 then
  local all = redis.call('HGETALL', KEYS[1])
  for i = 1, #all, 2 do redis.call('HDEL', KEYS[1], all[i]) end
end
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return ARGV[2]
