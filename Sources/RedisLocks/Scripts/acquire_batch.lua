-- ACQUIRE BATCH: independent ACQUIREs, each of one name and one token. ACQUIRE stands before it as the function `acquire`.
--
-- KEYS  n names; the last two of ACQUIRE
-- ARGV  1 ttl ms, 2 guard ms, 3 run_id, 4 durable, 5 ... n owners; if the client proposes tokens, then n tokens and n lanes
-- Reply {results, server us}. A result is the granted token, or the reply of ACQUIRE, or nil after an error, which the client
--       learns by sending that request alone. In quarantine, the reply is that of ACQUIRE, and counts for all names
--
-- Why it is safe: a free name gets its token by ACQUIRE's rules, and every other case is left to ACQUIRE. With lanes the name is set
-- before its token, so that a refusal raises no lane. An error of the whole call comes before any name is set.
-- luacheck: read globals acquire
local n = #KEYS - 2
local tokens, boot = KEYS[n + 1], KEYS[n + 2]
local ttl, guard, run_id, durable = unpack(ARGV, 1, 4)
local has_lanes = #ARGV > 4 + n

local function ask(keys, owner, top, block, lane)
  return acquire(keys, {owner, top or '0', ttl, block, guard, run_id, durable, lane or '0'})
end

-- Once for all names: the restart guard, and a lone node's block of tokens.
local shared
if not has_lanes then
  shared = ask({tokens, boot}, '', nil, n)
elseif guard ~= '0' then
  shared = ask({tokens, boot}, '', nil, '0')
end
if shared and shared[1] ~= 1 then return shared end
local time = redis.call('TIME')
local before = shared and shared[2] - n
local process = (guard ~= '0' and string.sub(run_id, 1, 16) or string.sub(run_id, 17, 32)) .. ':'

local results = {}
for i = 1, n do
  local name, owner, top, lane = KEYS[i], ARGV[4 + i], ARGV[4 + n + i], ARGV[4 + 2 * n + i]
  local set = redis.pcall('SET', name, owner, 'NX', 'PX', ttl)
  local is_set = set and set.ok
  if is_set and not has_lanes then
    results[i] = before + i
  elseif is_set and top + 0 < 9007199254740991 and redis.pcall('ZADD', tokens, 'XX', 'GT', 'CH', top, process .. lane) == 1 then
    results[i] = top + 0
  else
    local has_run, reply = pcall(ask, {name, tokens, boot}, owner, top, '1', lane)
    results[i] = has_run and not reply.err and reply
    if is_set and not results[i] then redis.call('DEL', name) end
  end
end
return {results, time[1] * 1000000 + time[2]}
