-- TURN: the ACQUIRE of a waiter, which leaves a free name to an older waiter. ACQUIRE stands before it as the function `acquire`.
--
-- KEYS  those of ACQUIRE, then the key of each name's claim: "client since grace passes holder". `since` is when the claimant
--       began to wait (server us), and `passes` counts how often the name has changed hands since it was claimed
-- ARGV  those of ACQUIRE, then the client's id, how long it has waited (us), its grace (ms), and the rest of its wait (ms).
--       If that is 0, it honours the claims of others and leaves none
-- Reply as ACQUIRE. Before the server's time, a refusal also says for how many us the waiter should not ask again
--
-- Why it is safe: only ACQUIRE grants, and this script writes nothing but claims. It skips a write that the server refuses.
-- luacheck: read globals acquire
local LONGEST_QUIET = 50000

local client, age, grace, budget = unpack(ARGV, #ARGV - 3)
for _ = 1, 4 do table.remove(ARGV) end
local n, keys = (#KEYS - 2) / 2, {}
for i = n, 1, -1 do keys[i] = table.remove(KEYS) end
local time = redis.call('TIME')
local us = time[1] * 1000000 + time[2]
local since = us - age

local function read(key)
  local id, first, its_grace, passes, holder = string.match(redis.call('GET', key) or '', '^(%d+) (%d+) (%d+) (%d+) (.*)$')
  return id and {client = id, since = first + 0, grace = its_grace + 0, passes = passes + 0, holder = holder}
end

local function write(key, claim, holder, ms)
  local passes = claim.passes + (claim.holder == holder and 0 or 1)
  redis.pcall('SET', key, string.format('%s %.0f %d %d ', claim.client, claim.since, claim.grace, passes) .. holder, 'PX', ms)
end

local values, held = {}, 0
for i = 1, n do
  values[i] = redis.call('GET', KEYS[i])
  if values[i] and values[i] ~= ARGV[1] then held = held + 1 end
end

local reserved, quiet, spent = nil, 0, {}
for i = 1, n do
  local key, claim, value = keys[i], read(keys[i]), values[i]
  local holder = value and value ~= ARGV[1] and string.sub(value, 1, 8)
  if claim and claim.client ~= client and claim.since <= since then
    -- In a steady stream of waiters, the difference in age is about the time until this one's turn.
    if claim.passes == 0 then quiet = math.max(quiet, math.min(math.floor((since - claim.since) * 3 / 4), LONGEST_QUIET)) end
    if holder and holder ~= claim.holder then
      write(key, claim, holder, math.max(redis.call('PTTL', key), 1))
    -- Clients that ignore claims may keep passing the claimant. Most releases are then a race, so that we do not starve.
    elseif not value and (claim.passes < 2 or claim.passes % 8 == 0) then
      local rest = redis.call('PTTL', key)
      if rest < 0 or rest > claim.grace then
        rest = claim.grace
        redis.pcall('PEXPIRE', key, rest)
      end
      reserved = math.max(reserved or 0, rest)
    end
  else
    if claim then spent[#spent + 1] = key end
    -- A waiter for one name joins a queue of tickets instead.
    local left = holder and budget ~= '0' and (n > 1 or holder ~= 'tickets:') and redis.call('PTTL', KEYS[i]) or -1
    if left >= 0 then
      if not claim or claim.client ~= client then
        -- A set that waits for several names may not be able to take this one. It counts as passed, so nobody is quiet for it.
        claim = {client = client, since = since, passes = held > 1 and 1 or 0, holder = holder}
      end
      claim.since, claim.grace = math.min(claim.since, since), grace
      write(key, claim, holder, math.min(left + grace, budget + 0))
    end
  end
end

local reply = reserved and held == 0 and {0, '', reserved, us} or acquire(KEYS, ARGV)
if reply[1] == 0 then table.insert(reply, 4, quiet) end
if reply[1] == 1 and #spent > 0 then redis.pcall('DEL', unpack(spent)) end
return reply
