-- Part `quarantine`: a node does not vote for a while if it is new or emptied, or if its clock has fallen behind its boot record.
-- luacheck: ignore 211

-- Brings the record up to date. Returns the ms that are left of the quarantine, and the record's `pause_end`.
-- A durable server writes with appendfsync always, so it loses nothing in a restart.
local function update_quarantine(record, length, run_id, is_durable, now)
  local boot
  if is_durable then
    boot = redis.call('HMGET', record, 'rid', 'since', 'pause_end', 'kept', 'durable')
  else
    boot = redis.call('HMGET', record, 'rid', 'since', 'pause_end')   -- fewer fields are faster
  end
  local process, since, pause_end, kept, durable = boot[1], tonumber(boot[2]), boot[3], boot[4], boot[5]
  local has_restarted = process ~= run_id
  if not since or now < since or has_restarted and not is_durable then
    process, since = run_id, now
    redis.call('HSET', record, 'rid', run_id, 'since', string.format('%.0f', now))
  elseif has_restarted and kept ~= run_id then
    -- Tells the clients that only look that this process votes.
    redis.call('HSET', record, 'kept', run_id)
  end
  -- Tells them that it will also vote after its next restart. This lapses with `rid`, when any client starts a quarantine.
  if is_durable and process and durable ~= process then redis.call('HSET', record, 'durable', process) end
  return since + length - now, pause_end
end
