-- RESUME: takes over the name of a detached lease, under a new owner value and with a new fencing token.
--
-- KEYS  as ACQUIRE, for one name
-- ARGV  as named below. `handle` is the 40 digits with which the detached lease's owner value begins
-- Reply as ACQUIRE; 'held' also for a name that is free
--
-- Why it is safe: the first taker replaces the value that the handle matches, so each node lets one taker through.
-- luacheck: read globals EXHAUSTED server_time check_term check_restart issue_tokens
local name, tokens, record = unpack(KEYS)
local owner, ttl, block, handle = unpack(ARGV, 1, 4)
local known_pause, quarantine, run_id, durable, top, lanes, sequence_ttl, term, term_pause_end = unpack(ARGV, 5)

local us = server_time()
local refusal = term and check_term(term, term_pause_end, us)
if refusal then return refusal end

if #handle ~= 40 or string.find(handle, '[^0-9a-f]') then return redis.error_reply('ERR the handle is not 40 hexadecimal digits') end
local value = redis.call('GET', name) or ''
if value ~= owner and string.sub(value, 1, 40) ~= handle then return {'held', -1, '', us} end
refusal = check_restart(record, known_pause, quarantine, run_id, durable, us)
if refusal then return refusal end

-- The token comes first, so that the handle stays valid if the node refuses.
local status, token = issue_tokens(tokens, block, us, sequence_ttl, top, lanes, quarantine, run_id)
if not status then return redis.error_reply(EXHAUSTED) end
redis.call('SET', name, owner, 'PX', ttl)
return {status, token, us}
