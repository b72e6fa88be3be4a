-- ACQUIRE_WAITING: the ACQUIRE of a waiter, which leaves a free name to an older waiter.
--
-- KEYS  those of ACQUIRE, each name's claim, and if the waiter is `listed` ('1' or '0'), each name's list of waiters
-- ARGV  as named below. `age` is how long the client has waited (us), `grace` how long a free name is kept for it (ms), and `budget`
--       the rest of its wait (ms). With a budget of 0, it honours the claims of others and leaves none
-- Reply as ACQUIRE
--
-- Why it is safe: it grants by the same rules as ACQUIRE, and claims can only make it refuse.
-- luacheck: read globals EXHAUSTED server_time check_term check_restart check_names issue_tokens
-- luacheck: read globals survey_names is_blocked update_claims advise record_grant
local owner, ttl, block, client, age, grace, budget, listed = unpack(ARGV, 1, 8)
local known_pause, quarantine, run_id, durable, top, lanes, sequence_ttl, term, term_pause_end = unpack(ARGV, 9)
local n = (#KEYS - 2) / (listed == '1' and 3 or 2)
local names, tokens, record = {unpack(KEYS, 1, n)}, KEYS[n + 1], KEYS[n + 2]
local claim_keys, lists = {unpack(KEYS, n + 3, 2 * n + 2)}, {unpack(KEYS, 2 * n + 3)}

local us = server_time()
local refusal = term and check_term(term, term_pause_end, us)
if refusal then return refusal end

local waiter = {client = client, since = us - age, grace = grace + 0, budget = budget + 0}
local survey = survey_names(names, claim_keys, owner, waiter)
local reserved, obstacle, spent = update_claims(names, claim_keys, survey, waiter, is_blocked(survey, lists, waiter, us))
local is_held = survey.held > 0
if reserved and not is_held then
  refusal = {'held', reserved, '', us}
else
  refusal = check_restart(record, known_pause, quarantine, run_id, durable, us) or is_held and check_names(names, n, owner, us)
end

if refusal then
  local status, wait, holder = unpack(refusal)
  if status ~= 'held' or wait < 0 or #lists == 0 or not survey.has_one_holder then return refusal end
  local claim = survey.claims[obstacle]
  local quiet, stagger = advise(lists[obstacle], waiter, claim and claim.is_older and claim, wait, us)
  return {'held', is_held and wait or wait + stagger, holder, quiet, us}
end

local status, token = issue_tokens(tokens, block, us, sequence_ttl, top, lanes, quarantine, run_id)
if not status then return redis.error_reply(EXHAUSTED) end
for i = 1, n do redis.call('SET', names[i], owner, 'PX', ttl) end
if status == 'granted' then
  if #spent > 0 then redis.pcall('DEL', unpack(spent)) end
  for i = 1, #lists do record_grant(lists[i], client, us) end
end
return {status, token, us}
