-- Part `waiters`: the clients that wait for a plain lock, so that those far behind can keep quiet. A name's list is a sorted set of
-- clients by the time at which they began to wait. Its first member is the times of the last four grants.
--
-- The list is only advice, so a write that the server refuses is skipped.
-- luacheck: ignore 211

-- Times in us. The limit on the pace bounds what a wrong estimate costs.
local LONGEST_QUIET, SLOWEST_PACE, FIRST_PACE, LONG_HOLD = 1000000, 10000, 2000, 100000
local WAITERS_TTL_MS, STAGGER_MS = 2000, 7

-- Returns the first members, and the client's index if it is among them. ZRANK would need another permission.
local function find_waiter(list, client)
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

-- Whether the name's waiters have had a grant lately.
local function is_busy(list, us)
  local last_grant = string.match(redis.pcall('ZRANGE', list, 0, 0)[1] or '', '^(%d+) ') or 0
  return us - last_grant <= WAITERS_TTL_MS * 1000
end

-- Lists the waiter. `older` is the claim of a waiter ahead of it, if there is one. Returns for how many us the waiter should be quiet,
-- which is most of the time that those ahead will take, and how many ms to add to its wait if a passed claimant does not return.
local function advise(list, waiter, older, held_ms, us)
  local added = redis.pcall('ZADD', list, 'NX', string.format('%.0f', waiter.since), waiter.client)
  if type(added) ~= 'number' then return 0, 0 end
  -- Behind a passed claim, only the list knows who is next, so it must outlast the hold.
  local is_passed = older and older.passes > 0
  if is_passed or added == 1 and redis.call('PTTL', list) < 0 then
    redis.pcall('PEXPIRE', list, WAITERS_TTL_MS + (is_passed and held_ms or 0))
  end
  local members, index = find_waiter(list, waiter.client)
  local ahead, first, pace = (index or #members) - 1, members[1], FIRST_PACE
  local a, b, c, d = string.match(first or '', '^(%d+) (%d+) (%d+) (%d+)$')
  if a then
    ahead, first = ahead - 1, members[2]
    -- One long hold does not count.
    pace = math.min((a - d - math.max(a - b, b - c, c - d)) / 2, SLOWEST_PACE)
  end
  -- Those ahead have left, or one of them would have claimed the name by now.
  if not older and us - (a or 0) > LONG_HOLD then return 0, 0 end
  local rivals = 0
  if is_passed then rivals = math.max(ahead - (first == older.client and 1 or 0), 0) end
  -- More waiters must race if the claimant is being passed.
  if ahead < (is_passed and 8 or 2) then pace = 0 end
  -- Those ahead may time out first, so the waiter must ask again before its own wait ends.
  local quiet = math.min(math.floor(ahead * math.max(pace, 0) * 3 / 4), waiter.budget * 750, LONGEST_QUIET)
  return quiet, math.min(rivals, 8) * STAGGER_MS
end

-- Removes the client and all older ones, which forgets those that have left. The others return with their next request.
local function record_grant(list, client, us)
  local members, index = find_waiter(list, client)
  if not index or redis.pcall('ZREM', list, unpack(members, 1, index)) ~= index then return end
  if redis.pcall('PEXPIRE', list, WAITERS_TTL_MS) ~= 1 then return end
  local before = string.match(members[1], '^%d+ %d+ %d+') or string.format('%.0f %.0f 0', us - FIRST_PACE, us - 2 * FIRST_PACE)
  redis.pcall('ZADD', list, 0, string.format('%.0f ', us) .. before)
end
