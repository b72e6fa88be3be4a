-- Part `lanes`: one of several nodes accepts the tokens that the client proposes, if they are greater than all earlier ones in the
-- lanes of their names. The lanes are the members "process:lane" of a sorted set, and their scores are their last tokens.
--
-- `process` is 16 digits of the run_id, so that the short path finds no lane until this process votes. A client with a quarantine
-- uses the first 16 digits. One without uses the next 16, because the lanes that it creates are no sign that the process votes.
-- luacheck: ignore 211

-- Returns 'granted' and `top`, which is the last token of the proposed block; 'passed' and the greatest token in the lanes; or nothing
-- if the tokens are exhausted. `lanes` has a member for each name, separated by spaces.
-- The part `sequence` defines a function of the same name.
local function issue_tokens(key, block, us, _sequence_ttl, top, lanes, quarantine, run_id)
  local token = top + 0
  if token >= 2 ^ 53 - 1 then return end
  -- The short path, for one token in one lane. It changes nothing for a list of several lanes, which matches no member, or on a
  -- server before 6.2, which does not know GT.
  if block == '1' and redis.pcall('ZADD', key, 'XX', 'GT', 'CH', top, lanes) == 1 then return 'granted', token end

  -- Replaces the lanes of an earlier process. Each begins at what that process has kept in it, but not below `floor`.
  -- It is defined here so that the short path does not pay for it.
  local function create_lanes(prefix, floor)
    local old, kept, created = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES'), {}, {}
    for i = 1, #old, 2 do kept[string.match(old[i], '%d*$')] = old[i + 1] end   -- ascending, so the greatest stays
    for lane = 0, 1023 do
      local first = math.max(floor, tonumber(kept[tostring(lane)] or old[#old] or 0))
      created[2 * lane + 1], created[2 * lane + 2] = string.format('%.0f', first), prefix .. lane
    end
    redis.call('ZADD', key, unpack(created))
    for i = 1, #old, 2 do
      if string.sub(old[i], 1, #prefix) ~= prefix then redis.call('ZREM', key, old[i]) end
    end
  end

  local prefix, first_lane = string.match(lanes, '^(.-:)(%d+)')
  if quarantine == '0' then
    local quarantined = string.sub(run_id, 1, 16) .. ':'
    if redis.call('ZSCORE', key, quarantined .. first_lane) then prefix = quarantined end
  end
  local members, last = {}, 0
  for lane in string.gmatch(lanes, ':(%d+)') do
    local member = prefix .. lane
    local accepted = redis.call('ZSCORE', key, member)
    if not accepted then
      -- The quarantine has brought the clock more than a second past all tokens that were lost.
      create_lanes(prefix, us - math.min(quarantine + 0, 1000) * 1000)
      accepted = redis.call('ZSCORE', key, member)
    end
    members[#members + 1], last = member, math.max(last, accepted + 0)
  end
  if token - block < last then return 'passed', last end
  for i = 1, #members do redis.call('ZADD', key, top, members[i]) end
  return 'granted', token
end
