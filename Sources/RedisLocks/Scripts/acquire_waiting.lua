-- ACQUIRE_WAITING: the ACQUIRE of a waiter, which leaves a free name to an older waiter. ACQUIRE stands before it as the function `acquire`.
--
-- KEYS  those of ACQUIRE, then the key of each name's claim: "client since grace passes holder". `since` is when the claimant
--       began to wait (server us), and `passes` counts how often the name has changed hands since it was claimed.
--       Then, if the waiter is listed, each name's waiters: a sorted set of clients by `since`. Its first member is the times of the last four grants
-- ARGV  those of ACQUIRE, then the client's id, how long it has waited (us), its grace (ms), and the rest of its wait (ms).
--       If that is 0, it honours the claims of others and leaves none. Last, 1 if it is listed
-- Reply as ACQUIRE. Before the server's time, a refusal also says for how many us the waiter should not ask again
--
-- Why it is safe: only ACQUIRE grants, and this script writes nothing but claims and waiters. It skips a write that the server refuses.
-- luacheck: read globals acquire

-- Times in us. The limit on the pace bounds what a wrong estimate costs.
local LONGEST_QUIET, SLOWEST_PACE, FIRST_PACE, LONG_HOLD = 1000000, 10000, 2000, 100000
local WAITERS_TTL_MS, STAGGER_MS = 2000, 7

local is_listed = table.remove(ARGV) == '1'
local client, age, grace, budget = unpack(ARGV, #ARGV - 3)
for _ = 1, 4 do table.remove(ARGV) end
local n, keys, lists = (#KEYS - 2) / (is_listed and 3 or 2), {}, {}
for i = is_listed and n or 0, 1, -1 do lists[i] = table.remove(KEYS) end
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

-- Returns the first members, and this client's index if it is among them. ZRANK would need another permission.
local function find(list)
  local members
  for _, last in ipairs({7, 63, 1023}) do
    members = redis.pcall('ZRANGE', list, 0, last)
    for i, member in ipairs(members) do
      if member == client then return members, i end
    end
    if #members <= last then break end
  end
  return members
end

-- Registers the waiter, and returns most of the time that those ahead of it will take. `older` is the claim of one of them.
-- If that claim has been passed, it also returns how many others are ahead.
local function advise(list, older, held_ms)
  local added = redis.pcall('ZADD', list, 'NX', string.format('%.0f', since), client)
  if type(added) ~= 'number' then return 0 end
  -- Behind such a claim, only the list knows who is next, so it must outlast the hold.
  local is_passed = older and older.passes > 0
  if is_passed or added == 1 and redis.call('PTTL', list) < 0 then
    redis.pcall('PEXPIRE', list, WAITERS_TTL_MS + (is_passed and held_ms or 0))
  end
  local members, index = find(list)
  local ahead = (index or #members) - 1
  local pace = FIRST_PACE
  local a, b, c, d = string.match(members[1] or '', '^(%d+) (%d+) (%d+) (%d+)$')
  if a then
    ahead = ahead - 1
    -- One long hold does not count.
    pace = math.min((a - d - math.max(a - b, b - c, c - d)) / 2, SLOWEST_PACE)
  end
  local rivals = is_passed and math.max(ahead - (members[a and 2 or 1] == older.client and 1 or 0), 0)
  -- Those ahead have left, or one of them would have claimed the name by now.
  if not older and us - (a or 0) > LONG_HOLD then return 0 end
  -- More waiters must race if the claimant is being passed.
  if ahead < (is_passed and 8 or 2) then pace = 0 end
  -- Those ahead may time out first, so the waiter must ask again before its own wait ends.
  return math.min(math.floor(ahead * math.max(pace, 0) * 3 / 4), budget * 750, LONGEST_QUIET), rivals
end

-- Removes this client and all older ones, which forgets those that have left. The others return with their next request.
local function record_grant(list)
  local members, index = find(list)
  if not index or redis.pcall('ZREM', list, unpack(members, 1, index)) ~= index then return end
  if redis.pcall('PEXPIRE', list, WAITERS_TTL_MS) ~= 1 then return end
  local before = string.match(members[1], '^%d+ %d+ %d+') or string.format('%.0f %.0f 0', us - FIRST_PACE, us - 2 * FIRST_PACE)
  redis.pcall('ZADD', list, 0, string.format('%.0f ', us) .. before)
end

-- A set waits among the waiters of one name, its obstacle. Behind several holders, it cannot tell which.
local values, holders, claims, held, obstacle, has_one_holder = {}, {}, {}, 0, nil, true
for i = 1, n do
  values[i] = redis.call('GET', KEYS[i])
  claims[i] = read(keys[i])
  if values[i] and values[i] ~= ARGV[1] then
    holders[i] = string.sub(values[i], 1, 8)
    held = held + 1
    obstacle = obstacle or i
    has_one_holder = has_one_holder and values[i] == values[obstacle]
  end
end

local function is_own(claim) return claim and claim.client == client end
local function is_older(claim) return claim and not is_own(claim) and claim.since <= since end

-- Whether the name still has the holder behind which this waiter, or an older one, has claimed it.
local function is_unmoved(i)
  local claim = claims[i]
  return (is_own(claim) or is_older(claim)) and claim.holder == holders[i] and claim.passes < 2
end

-- Whether a long hold keeps this set from using its other names. A name whose waiters get grants is only busy.
local function is_blocked()
  if not is_listed or has_one_holder or age + 0 <= LONG_HOLD then return false end
  for i = 1, n do
    local last_grant = is_unmoved(i) and (string.match(redis.pcall('ZRANGE', lists[i], 0, 0)[1] or '', '^(%d+) ') or 0)
    if last_grant and us - last_grant > WAITERS_TTL_MS * 1000 then return true end
  end
end

-- Returns for how many ms a free name is kept for an older waiter, if it is.
local function honour_claim(i)
  local key, claim = keys[i], claims[i]
  if holders[i] and holders[i] ~= claim.holder then write(key, claim, holders[i], math.max(redis.call('PTTL', key), 1)) end
  -- Clients that ignore claims may keep passing the claimant. Most releases are then a race, so that we do not starve.
  if values[i] or claim.passes >= 2 and claim.passes % 8 ~= 0 then return nil end
  local rest = redis.call('PTTL', key)
  if rest >= 0 and rest <= claim.grace then return rest end
  redis.pcall('PEXPIRE', key, claim.grace)
  return claim.grace
end

local function leave_claim(i)
  -- A waiter for one name joins a queue of tickets instead.
  local left = holders[i] and budget ~= '0' and (n > 1 or holders[i] ~= 'tickets:') and redis.call('PTTL', KEYS[i]) or -1
  if left < 0 then return end
  local claim = is_own(claims[i]) and claims[i] or {client = client, since = since, passes = 0, holder = holders[i]}
  -- A set that waits for several names may not be able to take this one. It counts as passed, so that more waiters ask.
  if held > 1 and claim.holder == holders[i] then claim.passes = math.max(claim.passes, 1) end
  claim.since = math.min(claim.since, since)
  claim.grace = grace
  write(keys[i], claim, holders[i], math.min(left + grace, budget + 0))
end

local reserved, spent, blocked = nil, {}, is_blocked()
for i = 1, n do
  if is_older(claims[i]) then
    local rest = honour_claim(i)
    reserved = rest and math.max(reserved or 0, rest) or reserved
    obstacle = obstacle or rest and i
  elseif not blocked or is_unmoved(i) then
    if claims[i] then spent[#spent + 1] = keys[i] end
    leave_claim(i)
  elseif is_own(claims[i]) then
    redis.pcall('DEL', keys[i])
  end
end

local reply = reserved and held == 0 and {0, '', reserved, us} or acquire(KEYS, ARGV)
if reply[1] == 0 then
  local quiet, ahead = 0, nil
  if is_listed and has_one_holder and reply[2] ~= 'queue' and reply[3] >= 0 then
    quiet, ahead = advise(lists[obstacle], is_older(claims[obstacle]) and claims[obstacle], reply[3])
  end
  -- If a passed claimant does not come, the others come back in their order.
  if ahead and held == 0 then reply[3] = reply[3] + math.min(ahead, 8) * STAGGER_MS end
  table.insert(reply, 4, quiet)
elseif reply[1] == 1 then
  if #spent > 0 then redis.pcall('DEL', unpack(spent)) end
  for _, list in ipairs(lists) do record_grant(list) end
end
return reply
