-- RESTORE JOB: writes back the records of a periodic job that a client has seen on an earlier server process.
--
-- KEYS  1 the record that OCCURRENCE keeps, 2 the last attempt, 3 optionally the first start
-- ARGV  1 the record or '', 2 the attempt or '', 3 how long they are kept (ms), 4 the first start, with its key
-- Reply nil
--
-- Why it is safe: each is written only over an earlier one. A forgotten run is stored as the ms before it, and is no earlier than the run.
-- Only the attempt tells that run from its repetition, which is later. The first start only falls.
local function rank_of_run(text)
  local instant, run = string.match(text, '^(%-?%d+) (%S+)$')
  return instant and instant + (run == 'forgotten' and 1 or 0) or -1
end

local function rank_of_attempt(text)
  local started, result = string.match(text, '^%d+ %d+ (%d+) (%a+) ')
  return started and started + (result == 'unfinished' and 0 or 0.5) or -1
end

local run, attempt = redis.call('GET', KEYS[1]) or '', redis.call('GET', KEYS[2]) or ''
local is_later_attempt = rank_of_attempt(ARGV[2]) > rank_of_attempt(attempt)
local lead = rank_of_run(ARGV[1]) - rank_of_run(run)
local is_repetition = lead == 0 and is_later_attempt and string.find(run, ' forgotten$')
if lead > 0 or is_repetition then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[3]) end
if is_later_attempt then redis.call('SET', KEYS[2], ARGV[2], 'PX', ARGV[3]) end
if not KEYS[3] then return end
local first = string.match(redis.call('GET', KEYS[3]) or '', '^%d+$')
if not first or tonumber(ARGV[4]) < tonumber(first) then redis.call('SET', KEYS[3], ARGV[4], 'PX', ARGV[3]) end
