-- Part `names`: who holds a name. Its value is an owner value of 40 digits, which ':holder:' and a name may follow, or it is the
-- gate of a queue, which begins with 'tickets:'.
-- luacheck: ignore 211

-- Returns the refusal if others hold any of the first n names, with the longest wait. A user who may not read the names could not
-- release them, and fails here.
local function check_names(names, n, owner, us)
  local wait, holder, value = nil, '', nil
  for i = 1, n do
    value = redis.call('GET', names[i])
    if value and value ~= owner then
      local left = redis.call('PTTL', names[i])
      if not wait or left < 0 or (wait >= 0 and left > wait) then wait = left end
      if string.find(string.sub(value, 1, 48), '^%x+:holder:$') then holder = string.sub(value, 41, 304) end
    end
  end
  if not wait then return end
  if n == 1 and string.sub(value, 1, 8) == 'tickets:' then return {'held_by_tickets', wait, us} end
  return {'held', wait, holder, us}
end
