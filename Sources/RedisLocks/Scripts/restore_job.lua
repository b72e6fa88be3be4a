-- RESTORE JOB: writes back the records of a periodic job that a client has seen on an earlier server process.
--
-- KEYS  1 the record that OCCURRENCE keeps, 2 the last attempt
-- ARGV  1 the record or '', 2 the attempt or '', 3 how long they are kept (ms)
-- Reply nil
--
-- Why it is safe: each is written only over an earlier one. A forgotten run is stored as the ms before it, and is no earlier than the run.
local function rank_of_run(text)
  local instant, run = string.match(text, '^(%-?%d+) (%S+)$')
  return instant and instant + (run == 'forgotten' and 1 or 0) or -1
end

local function rank_of_attempt(text)
  local started, result = string.match(text, '^%d+ %d+ (%d+) (%a+) ')
  return started and started + (result == 'unfinished' and 0 or 0.5) or -1
end

for i, rank in ipairs({rank_of_run, rank_of_attempt}) do
  if rank(ARGV[i]) > rank(redis.call('GET', KEYS[i]) or '') then redis.call('SET', KEYS[i], ARGV[i], 'PX', ARGV[3]) end
end
