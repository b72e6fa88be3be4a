-- Part `restart_guard`: a server that may have lost its locks grants none during its pause or its quarantine.
-- luacheck: ignore 211, read globals update_quarantine

-- Returns the refusal, if there is one.
--   record       the key of the boot record, which is touched only for a quarantine or an unknown pause
--   known_pause  the ms that are left of the pause, or '' if the client leaves that to the record
--   quarantine   its length in ms, or '0'. It needs the part `quarantine`, the server's `run_id`, and `durable` as '1' or '0'
local function check_restart(record, known_pause, quarantine, run_id, durable, us)
  local now = (us - us % 1000) / 1000
  local left = 0
  local pause_end
  if quarantine ~= '0' then
    left, pause_end = update_quarantine(record, quarantine, run_id, durable == '1', now)
  elseif known_pause == '' then
    pause_end = redis.call('HMGET', record, 'pause_end')[1]
  else
    pause_end = now + known_pause
  end
  local pause = (pause_end and tonumber(pause_end) or 0) - now
  -- An end that is further away than any pause is long belongs to another clock.
  if pause > left and pause <= 65000 then left = pause end
  if left > 0 then return {'paused', left, us} end
end
