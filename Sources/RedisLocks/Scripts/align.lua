-- ALIGN: in a Cluster, lets the sequence of one hash tag go on behind the token that a lease has got for another.
--
-- KEYS  n names of that tag; their sequence
-- ARGV  1 owner, 2 the token as an id of the sequence, 3 how long an idle sequence is kept, in ms
-- Reply {1 | 0, server us}; 0 if a name is not the owner's
--
-- Why it is safe: nobody has taken the names since the owner did, so their next holder gets a greater token. It always writes, for
-- replicas confirm only what this connection has written.
local time = redis.call('TIME')
local us = time[1] * 1000000 + time[2]
local sequence = KEYS[#KEYS]
for i = 1, #KEYS - 1 do if redis.call('GET', KEYS[i]) ~= ARGV[1] then return {0, us} end end
local added = redis.pcall('XADD', sequence, 'MAXLEN', '0', ARGV[2], '', '')
if type(added) == 'table' and not string.find(added.err, 'equal or smaller', 1, true) then return added end
redis.call('PEXPIRE', sequence, ARGV[3])
return {1, us}
