-- RELEASE BATCH: independent RELEASEs, each of one name.
--
-- KEYS  n different names
-- ARGV  their n owners
-- Reply {results}. A result is 1 if the name was deleted, else 0; or nil after an error, which the client learns by sending that
--       request alone
--
-- Why it is safe: as RELEASE. Nothing runs between the comparisons and the one DEL, and an error of the whole call deletes nothing.
local ours, results = {}, {}
for i = 1, #KEYS do
  local holder = redis.pcall('GET', KEYS[i])
  if holder == ARGV[i] then
    ours[#ours + 1] = KEYS[i]
    results[i] = 1
  else
    results[i] = type(holder) ~= 'table' and 0
  end
end
if #ours > 0 then redis.call('DEL', unpack(ours)) end
return {results}
