-- TAKE: joins a name's queue or stays in it, and gets a token if the ticket is admitted.
--
-- KEYS  the four of the queue, and the last two of ACQUIRE
-- ARGV  as named below. `waits` says whether the ticket stays if it is not admitted, and `outlasts_pause` whether it also stays
--       during a pause. Both are '1' or '0'
-- Reply 'granted', 'passed', 'queued', 'queue_is_full', 'paused' or 'other_term'; 'held' if the request may not join, or is outdated
-- luacheck: read globals EXHAUSTED BATCH server_time check_term check_restart issue_tokens
-- luacheck: read globals open_queue check_permissions set_admitted drop save write_field is_current drop_ended admit
-- luacheck: read globals make_request create_queue join set_token create_with_holder describe_place
local MOST_WAITING = 10000
local gate, tickets, order, expiries, tokens, record = unpack(KEYS)
local owner, ttl, attempt, weight, limit, number, channel, role, metadata, waits, outlasts_pause = unpack(ARGV, 1, 11)
local known_pause, quarantine, run_id, durable, top, lanes, sequence_ttl, term, term_pause_end = unpack(ARGV, 12)
local request = make_request(attempt, weight, limit, number, channel, role, metadata)

local us = server_time()
local pause = term and check_term(term, term_pause_end, us) or check_restart(record, known_pause, quarantine, run_id, durable, us)
if pause and (pause[1] ~= 'paused' or outlasts_pause == '0') then return pause end

-- The short path leaves errors to the long one.
if not pause and role ~= 'plain' and request.weight <= request.limit and redis.call('EXISTS', gate, tickets, order, expiries) == 0 then
  local has_run, status, token = pcall(issue_tokens, tokens, '1', us, sequence_ttl, top, lanes, quarantine, run_id)
  if has_run and status then
    check_permissions(tickets, order, us, status == 'passed')   -- a refused token was not written
    set_token(request, status, token, top)
    create_with_holder(gate, tickets, order, expiries, owner, request, ttl, us)
    return {status, token, us}
  end
end

local queue = open_queue(gate, tickets, order, expiries, owner)
-- Plain locks join only the tickets of explicit modes, so that the queue ends with those.
local may_join = not queue.mine and (role ~= 'plain' or queue.totals and queue.totals.explicit > 0)
if not may_join and not is_current(queue.mine, request.attempt) then return pause or {'held', -1, '', us} end
check_permissions(tickets, order, us, may_join)
if not queue.totals then create_queue(queue) end
drop_ended(queue, BATCH, us)

local is_full = waits == '1' and role ~= 'plain' and queue.totals.count - queue.totals.admitted >= MOST_WAITING
if queue.mine or not is_full then join(queue, request, ttl, us) end
local mine = queue.mine
if pause then
  -- A release during the pause may have admitted this ticket before older ones were restored.
  if mine and mine.admitted and not mine.token then set_admitted(queue, owner, mine, false) end
  save(queue, us)
  return pause
end

admit(queue)
if not (mine and mine.admitted) or queue.is_broken then
  local reply = mine and describe_place(queue, us) or {'queue_is_full', us}
  if waits == '0' then
    drop(queue, owner)
    admit(queue)
  end
  save(queue, us)
  return reply
end

-- The token comes last, when the queue is whole, because this fails on a key of another type.
save(queue, us)
local status, token = issue_tokens(tokens, '1', us, sequence_ttl, top, lanes, quarantine, run_id)
if not status then return redis.error_reply(EXHAUSTED) end
if redis.call('EXISTS', tickets) == 1 then
  set_token(mine, status, token, top)
  write_field(tickets, owner, mine)
end
return {status, token, us}
