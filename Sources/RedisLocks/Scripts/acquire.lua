-- ACQUIRE: takes every name at once, or none, and a block of 1 to 1000 fencing tokens.
--
-- KEYS  n names, the tokens (a sequence or lanes), and the boot record or any other key of their slot
-- ARGV  as named below, with times in ms. Each part documents its own, and a client omits those at the end that it does not need
-- Reply 'granted', 'passed', 'held', 'held_by_tickets', 'paused' or 'other_term'
--
-- Why it is safe: Redis runs a script alone. The tokens are written before the names, so a script cut short can only burn tokens.
-- luacheck: read globals EXHAUSTED server_time check_term check_restart check_names issue_tokens
local n = #KEYS - 2
local names, tokens, record = KEYS, KEYS[n + 1], KEYS[n + 2]
local owner, ttl, block, known_pause, quarantine, run_id, durable, top, lanes, sequence_ttl, term, term_pause_end = unpack(ARGV)

local us = server_time()
local refusal = term and check_term(term, term_pause_end, us)
  or check_restart(record, known_pause, quarantine, run_id, durable, us)
  or check_names(names, n, owner, us)
if refusal then return refusal end

local status, token = issue_tokens(tokens, block, us, sequence_ttl, top, lanes, quarantine, run_id)
if not status then return redis.error_reply(EXHAUSTED) end
for i = 1, n do redis.call('SET', names[i], owner, 'PX', ttl) end
return {status, token, us}
