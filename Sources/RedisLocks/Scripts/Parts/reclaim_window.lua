-- Part `reclaim_window`: whether holders may write their leases back. The boot record's field `reclaim` is "run_id promotion end".
--
-- Why it is safe: the field is set only by a pause that has begun before its process could grant a lock. It names that process and
-- its own end, so it counts neither for the next process nor for a later pause, whichever client begins that.
-- luacheck: ignore may_reclaim
local function may_reclaim(record, process, now)
  local fields = redis.call('HMGET', record, 'reclaim', 'pause_end')
  local named, ends = string.match(fields[1] or '', '^(.*) (%d+)$')
  return named == process and now < ends + 0 and now < (tonumber(fields[2]) or 0)
end
