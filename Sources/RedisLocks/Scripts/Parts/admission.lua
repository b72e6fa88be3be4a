-- Part `admission`: who leaves a queue, and who is admitted next.
--
-- Why it is safe: a ticket is admitted only while the gate keeps plain locks out, and only if all admitted weights stay within the
-- smallest of their limits. A ticket ignores attempts older than its last, so a late yield cannot take back a later vote.
-- luacheck: ignore 211, read globals ADMITTED member_at score_at read_ticket check_permissions set_admitted drop

-- How many tickets one call drops or admits. If work is left over, the queue's field `is_unfinished` is set.
local BATCH = 100

local function is_current(ticket, attempt) return ticket and ticket.attempt <= attempt end

local function is_holding(queue, attempt)
  local mine = queue.mine
  return mine and mine.token and mine.attempt == attempt and not queue.is_broken
end

local function may_step(queue)
  queue.steps_left = queue.steps_left - 1
  queue.is_unfinished = queue.steps_left < 0
  return not queue.is_unfinished
end

-- Drops the expired tickets, and all holders if somebody has broken the lock by deleting the gate. Every change begins with this,
-- and may take `steps` steps in all. Sets `is_broken` if such holders are left, and `is_shut_out` if a plain lock has the name.
local function drop_ended(queue, steps, us)
  local totals = queue.totals
  local has_lost_gate = queue.holder ~= totals.gate
  queue.steps_left = steps
  while has_lost_gate and totals.admitted > 0 and may_step(queue) do drop(queue, member_at(queue.order, '0')) end
  queue.is_broken = has_lost_gate and totals.admitted > 0
  queue.is_shut_out = has_lost_gate and queue.holder
  local now = math.floor(us / 1000)
  while totals.count > 0 do
    local expiry, id = score_at(queue.expiries, '0')
    if expiry >= now or not may_step(queue) then break end
    drop(queue, id)
  end
end

local function has_room(queue, weight, limit)
  if queue.totals.admitted > 0 then limit = math.min(limit, score_at(queue.order, '0') - ADMITTED) end
  return queue.totals.weight + weight <= limit
end

local function admit(queue)
  local totals = queue.totals
  while not queue.is_shut_out and totals.admitted < totals.count do
    local id = member_at(queue.order, totals.admitted)
    local ticket = read_ticket(queue, id)
    if not has_room(queue, ticket.weight, ticket.limit) or not may_step(queue) then return end
    local is_announced = id ~= queue.owner and ticket.channel ~= ''
    if is_announced and redis.pcall('PUBLISH', ticket.channel, ticket.yielded and '' or id) == 0 then
      drop(queue, id)                 -- nobody listens, so its process has ended
    elseif ticket.yielded then
      return                          -- it is admitted only when it asks again, so an older ticket can still overtake it
    else
      set_admitted(queue, id, ticket, true)
    end
  end
end

-- Only a waiter comes back for what a call has left unfinished. The newest is the likeliest to live.
local function wake_newest_waiter(queue)
  if not queue.is_unfinished or queue.totals.admitted >= queue.totals.count then return end
  local id = member_at(queue.order, '-2')
  local channel = read_ticket(queue, id).channel
  if channel ~= '' then redis.pcall('PUBLISH', channel, id) end
end
