-- Part `claims`: the oldest waiter for a name leaves a claim, and younger waiters leave the name to it.
-- A claim is "client since grace passes holder". `since` is when the claimant began to wait (us), `grace` is how long a free name is
-- kept for it (ms), and `passes` counts how often the name has changed hands since. A holder is the first 8 bytes of its value.
--
-- Claims grant nothing, so a write that the server refuses is skipped.
-- luacheck: ignore 211, read globals LONG_HOLD is_busy

local function read_claim(key, waiter)
  local client, since, grace, passes, holder = string.match(redis.call('GET', key) or '', '^(%d+) (%d+) (%d+) (%d+) (.*)$')
  if not client then return end
  local claim = {client = client, since = since + 0, grace = grace + 0, passes = passes + 0, holder = holder, is_own = client == waiter.client}
  claim.is_older = not claim.is_own and claim.since <= waiter.since
  return claim
end

local function write_claim(key, claim, holder, ms)
  local passes = claim.passes + (claim.holder == holder and 0 or 1)
  redis.pcall('SET', key, string.format('%s %.0f %d %d ', claim.client, claim.since, claim.grace, passes) .. holder, 'PX', ms)
end

-- Returns each name's value, other holder and claim, and how many names others hold. A set waits among the waiters of one name, which
-- is its obstacle. Behind several holders, it cannot tell which name that is.
local function survey_names(names, claim_keys, owner, waiter)
  local values, holders, claims, held, obstacle, has_one_holder = {}, {}, {}, 0, nil, true
  for i = 1, #names do
    values[i] = redis.call('GET', names[i])
    claims[i] = read_claim(claim_keys[i], waiter)
    if values[i] and values[i] ~= owner then
      holders[i] = string.sub(values[i], 1, 8)
      held = held + 1
      obstacle = obstacle or i
      has_one_holder = has_one_holder and values[i] == values[obstacle]
    end
  end
  return {values = values, holders = holders, claims = claims, held = held, obstacle = obstacle, has_one_holder = has_one_holder}
end

-- Whether the name still has the holder behind which this waiter, or an older one, has claimed it.
local function is_unmoved(claim, holder)
  return claim and (claim.is_own or claim.is_older) and claim.holder == holder and claim.passes < 2
end

-- Whether a long hold keeps this set from using its other names.
local function is_blocked(survey, lists, waiter, us)
  if survey.has_one_holder or us - waiter.since <= LONG_HOLD then return false end
  for i = 1, #lists do
    if is_unmoved(survey.claims[i], survey.holders[i]) and not is_busy(lists[i], us) then return true end
  end
end

-- Returns for how many ms a free name is kept for an older waiter, if it is.
local function honour_claim(key, claim, holder, is_free)
  if holder and holder ~= claim.holder then write_claim(key, claim, holder, math.max(redis.call('PTTL', key), 1)) end
  -- Clients that ignore claims may keep passing the claimant. Most releases are then a race, so that we do not starve.
  if not is_free or claim.passes >= 2 and claim.passes % 8 ~= 0 then return nil end
  local rest = redis.call('PTTL', key)
  if rest >= 0 and rest <= claim.grace then return rest end
  redis.pcall('PEXPIRE', key, claim.grace)
  return claim.grace
end

local function leave_claim(key, claim, name, holder, waiter, waits_for_several)
  local left = redis.call('PTTL', name)
  if left < 0 then return end
  if not (claim and claim.is_own) then claim = {client = waiter.client, since = waiter.since, passes = 0, holder = holder} end
  -- A set that waits for several names may not be able to take this one. It counts as passed, so that more waiters ask.
  if waits_for_several and claim.holder == holder then claim.passes = math.max(claim.passes, 1) end
  claim.since, claim.grace = math.min(claim.since, waiter.since), waiter.grace
  write_claim(key, claim, holder, math.min(left + waiter.grace, waiter.budget))
end

-- Honours the older claims, and leaves the waiter's own. Returns for how many ms a name is kept for another waiter, if one is; the
-- obstacle, which may be such a name; and the keys of the claims that a grant spends.
local function update_claims(names, claim_keys, survey, waiter, blocked)
  local reserved, obstacle, spent = nil, survey.obstacle, {}
  for i = 1, #names do
    local key, claim, holder = claim_keys[i], survey.claims[i], survey.holders[i]
    if claim and claim.is_older then
      local rest = honour_claim(key, claim, holder, not survey.values[i])
      if rest then reserved, obstacle = math.max(reserved or 0, rest), obstacle or i end
    elseif not blocked or is_unmoved(claim, holder) then
      if claim then spent[#spent + 1] = key end
      -- A waiter for one name joins a queue of tickets instead.
      local joins_queue = #names == 1 and holder == 'tickets:'
      if holder and waiter.budget > 0 and not joins_queue then leave_claim(key, claim, names[i], holder, waiter, survey.held > 1) end
    elseif claim and claim.is_own then
      redis.pcall('DEL', key)
    end
  end
  return reserved, obstacle, spent
end
