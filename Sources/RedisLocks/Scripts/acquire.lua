-- ACQUIRE: takes every name at once, or none, and a block of fencing tokens.
--
-- KEYS  n names; where the tokens are: a sequence, or lanes; the boot record (with the guard off any key of the same slot: it is not
--       used)
-- ARGV  1 owner, 2 T, the last token of the block that the client proposes to each of several nodes; 0: this server issues them,
--       3 ttl ms, 4 block (1 ... 1000; 0 asks only the guard), 5 guard (positive: a quarantine of that many ms, and the pause
--       in the boot record; -1: only that pause; 0: off; less: the client knows of a pause of that many ms, and the record is not read),
--       6 run_id of this server process, 7 durable (0 or 1: the server writes with appendfsync always),
--       8 ... with T the lane of each name (0 ... 1023); else how long an idle sequence is kept, in ms (0: for ever)
-- Reply {status, T, ms, server us}; T is a decimal string, '' where there is none
--        1 granted: T is the last token of the block
--        2 the names are the owner's, the tokens are not: T was given to somebody before. The owner may ask again, for later ones
--        0 held by others: ms is the longest known wait, -1 when it is unknown (a key without expiry); T is 'queue' if tickets have
--          the one name, or ':holder:' and a holder's name, which is what follows the 40 digits of its owner value
--       -1 the node is quarantined for ms
--
-- Why it is safe: Redis runs a script alone. The tokens are written before the names, so that a script cut short can only burn tokens.
-- string.format prints numbers: '..' would keep 14 digits.
local n = #KEYS - 2
local tokens = KEYS[n + 1]
local time = redis.call('TIME')
local us = time[1] * 1000000 + time[2]

-- Restart guard: a node that is new, emptied, or whose clock fell behind `since` does not vote for `guard` ms.
local guard = ARGV[5] + 0
if guard > 0 then
  local ms = (us - us % 1000) / 1000
  local record = KEYS[n + 2]
  local boot = redis.call('HMGET', record, 'rid', 'since', 'kept', 'durable', 'pause_end')
  local since = tonumber(boot[2] or '')
  if not since or ms < since or (boot[1] ~= ARGV[6] and ARGV[7] ~= '1') then
    boot[1], since = ARGV[6], ms
    redis.call('HSET', record, 'rid', ARGV[6], 'since', string.format('%.0f', since))
  elseif boot[1] ~= ARGV[6] and boot[3] ~= ARGV[6] then      -- a durable server restarted, and keeps its record:
    redis.call('HSET', record, 'kept', ARGV[6])              -- tells those who only look that this process votes
  end
  -- Tells them that it will also vote after its next restart. This lapses with `rid`, when any client starts a quarantine.
  if ARGV[7] == '1' and boot[1] and boot[4] ~= boot[1] then redis.call('HSET', record, 'durable', boot[1]) end
  local pause = (tonumber(boot[5]) or 0) - ms
  local left = math.max(guard - (ms - since), pause <= 65000 and pause or 0)
  if left > 0 then return {-1, '', left, us} end
elseif guard < 0 then
  local left = guard < -1 and -guard or (tonumber(redis.call('HMGET', KEYS[n + 2], 'pause_end')[1]) or 0) - (us - us % 1000) / 1000
  -- An end that is further away than any pause is long belongs to another clock.
  if left > 0 and left <= 65000 then return {-1, '', left, us} end
end
if ARGV[4] == '0' then return end

-- The short path: one free name and one token. It does what the full logic below would, and leaves all else to that: also errors, such
-- as those of servers before 6.2, which know neither GT nor NOMKSTREAM. It reads the name first, so that a user who could not release
-- a lock gets none.
local id
if n == 1 and ARGV[4] == '1' and not redis.call('GET', KEYS[1]) then
  local token
  if ARGV[2] ~= '0' then
    local process = guard > 0 and string.sub(ARGV[6], 1, 16) or string.sub(ARGV[6], 17, 32)
    if #ARGV == 8 and ARGV[2] + 0 < 9007199254740991
      and redis.pcall('ZADD', tokens, 'XX', 'GT', 'CH', ARGV[2], process .. ':' .. ARGV[8]) == 1 then token = ARGV[2] end
  else
    local added = redis.pcall('XADD', tokens, 'NOMKSTREAM', 'MAXLEN', '0', '*', '', '')
    if type(added) == 'string' then
      id = added
      if ARGV[8] ~= '0' then redis.call('PEXPIRE', tokens, ARGV[8]) end
      -- 13 digits of ms that stay below the last token, and an index below 1000.
      local at, index = string.match(id, '^([1-8]%d%d%d%d%d%d%d%d%d%d%d%d)%-(%d%d?%d?)$')
      if at then token = at .. (#index == 1 and '00' or #index == 2 and '0' or '') .. index end
    end
  end
  if token then
    redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3])
    return {1, token, ARGV[3] + 0, us}
  end
end

local T, block = tonumber(ARGV[2]), tonumber(ARGV[4])
local mine, free, wait, by = 0, 0, 0, ''
for i = 1, n do
  local holder = redis.call('GET', KEYS[i])                  -- reading registers the name for client tracking
  if holder == ARGV[1] then mine = mine + 1
  elseif not holder then free = free + 1
  else
    if n == 1 and string.sub(holder, 1, 8) == 'tickets:' then by = 'queue' end
    if string.find(string.sub(holder, 1, 48), '^%x+:holder:$') then by = string.sub(holder, 41, 304) end
    local left = redis.call('PTTL', KEYS[i])
    if left < 0 then wait = -1 elseif wait >= 0 and left > wait then wait = left end
  end
end
if mine + free < n then return {0, by, wait, us} end

local status = 1
if T >= 9007199254740991 then return redis.error_reply('EXHAUSTED fencing tokens') end
if T > 0 then
  -- A lane keeps the last token that was accepted for its names, and accepts only greater ones. The lanes are the members of a sorted
  -- set, named after the server process, because the short path must find none before that process votes.
  -- Each begins at what the process before has kept in it, or a second behind the clock, which the guard has brought past all that was lost.
  -- Those that a client without the guard makes have another name: for the others they are no sign that the process votes.
  local process, last = string.sub(ARGV[6], 1, 16) .. ':', 0
  if guard == 0 and not redis.call('ZSCORE', tokens, process .. ARGV[8]) then process = string.sub(ARGV[6], 17, 32) .. ':' end
  for i = 8, #ARGV do
    local accepted = tonumber(redis.call('ZSCORE', tokens, process .. ARGV[i]) or '')
    if not accepted then
      local old = redis.call('ZRANGE', tokens, 0, -1, 'WITHSCORES')
      local floor, kept, lanes = us - math.min(guard, 1000) * 1000, {}, {}
      for j = 1, #old, 2 do kept[string.match(old[j], '%d*$')] = old[j + 1] end   -- ascending: the greatest stays
      for lane = 0, 1023 do
        local first = math.max(floor, tonumber(kept[tostring(lane)] or old[#old] or 0))
        lanes[2 * lane + 1], lanes[2 * lane + 2] = string.format('%.0f', first), process .. lane
      end
      accepted = tonumber(lanes[2 * ARGV[i] + 1])
      redis.call('ZADD', tokens, unpack(lanes))
      for i = 1, #old, 2 do
        if string.sub(old[i], 1, #process) ~= process then redis.call('ZREM', tokens, old[i]) end
      end
    end
    last = math.max(last, accepted)
  end
  if T - block >= last then
    for i = 8, #ARGV do redis.call('ZADD', tokens, ARGV[2], process .. ARGV[i]) end
  else
    status, T = 2, last
  end
else
  -- The sequence is a stream, whose ids only grow, whatever the clock does: id ms-i is token ms * 1000 + i. One that was
  -- forgotten begins 5 ms ahead of the clock, since many blocks in one ms may have brought it ahead; no server restarts sooner.
  if not id and redis.call('EXISTS', tokens) == 1 then
    id = redis.call('XADD', tokens, 'MAXLEN', '0', '*', '', '')
  end
  if id then
    local at, index = string.match(id, '^(%d+)-(%d+)$')
    local last = tonumber(index) + block - 1
    if last > 999 then at, last = tonumber(at) + 1, block - 1 end
    T = tonumber(at) * 1000 + last
  else
    T = us + 5000 + block - 1
  end
  if T >= 9007199254740991 then return redis.error_reply('EXHAUSTED fencing tokens') end
  local last = string.format('%.0f-%.0f', math.floor(T / 1000), T % 1000)
  if last ~= id then redis.call('XADD', tokens, 'MAXLEN', '0', last, '', '') end
  if ARGV[8] ~= '0' then redis.call('PEXPIRE', tokens, ARGV[8]) end
end
for i = 1, n do redis.call('SET', KEYS[i], ARGV[1], 'PX', ARGV[3]) end
return {status, string.format('%.0f', T), tonumber(ARGV[3]), us}
