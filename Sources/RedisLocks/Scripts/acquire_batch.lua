-- ACQUIRE BATCH: independent ACQUIREs, each of one name and one token.
--
-- KEYS  as ACQUIRE
-- ARGV  what the ACQUIREs share, with `term` '' for none; then the n owners, and if the client proposes tokens, n tokens and n lanes
-- Reply {results, us}, or a guard's refusal of all names. A result is the granted token, or the reply of ACQUIRE, or nil after an
--       error, which the client learns by sending that request alone
--
-- Why it is safe: each name gets its token by the same rules as in ACQUIRE. With lanes the name is set before its token, so that a
-- refusal raises no lane. An error of the whole call comes before any name is set.
-- luacheck: read globals EXHAUSTED server_time check_term check_restart check_names issue_tokens
local n = #KEYS - 2
local names, tokens, record = KEYS, KEYS[n + 1], KEYS[n + 2]
local ttl, known_pause, quarantine, run_id, durable, term, term_pause_end = unpack(ARGV, 1, 7)
local owners, tops, lanes = {unpack(ARGV, 8, 7 + n)}, {unpack(ARGV, 8 + n, 7 + 2 * n)}, {unpack(ARGV, 8 + 2 * n)}

local us = server_time()
local refusal = term ~= '' and check_term(term, term_pause_end, us)
  or check_restart(record, known_pause, quarantine, run_id, durable, us)
if refusal then return refusal end

-- Returns the result for a name that has no token yet.
local function complete(name, owner, top, lane, is_set)
  local held = not is_set and check_names({name}, 1, owner, us)
  if held then return held end
  local status, token = issue_tokens(tokens, '1', us, nil, top, lane, quarantine, run_id)
  if not status then return false end
  if not is_set then redis.call('SET', name, owner, 'PX', ttl) end
  return status == 'granted' and token or {status, token, us}
end

-- A single server issues one block for all names.
local last
if #tops == 0 then
  last = select(2, issue_tokens(tokens, tostring(n), us))
  if not last then return redis.error_reply(EXHAUSTED) end
end

local results = {}
for i = 1, n do
  local set = redis.pcall('SET', names[i], owners[i], 'NX', 'PX', ttl)
  local is_set = set and set.ok
  if is_set and last then
    results[i] = last - n + i
  else
    local has_run, result = pcall(complete, names[i], owners[i], tops[i], lanes[i], is_set)
    results[i] = has_run and result
    if is_set and not results[i] then redis.call('DEL', names[i]) end
  end
end
return {results, us}
