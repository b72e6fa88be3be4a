-- Part `sequence`: a single server issues its tokens from a stream, whose ids only grow, whatever the clock does.
-- The id ms-i is the token ms * 1000 + i.
-- luacheck: ignore 211

-- Returns 'granted' and the last token of the block, or nothing if the tokens are exhausted. An idle sequence is kept for
-- `sequence_ttl` ms, or for ever without one. The part `lanes` defines a function of the same name.
local function issue_tokens(sequence, block, us, sequence_ttl)
  local id = redis.pcall('XADD', sequence, 'NOMKSTREAM', 'MAXLEN', '0', '*', '', '')
  -- Servers before 6.2 do not know NOMKSTREAM. Any other error is raised here.
  if type(id) ~= 'string' then
    id = redis.call('EXISTS', sequence) == 1
      and redis.call('XADD', sequence, 'MAXLEN', '0', '*', '', '')
  end
  local size = block == '1' and 1 or block + 0   -- Lua is slow to parse a number
  local first
  if id then
    local ms, index = string.match(id, '^(%d+)-(%d+)$')
    ms, index = ms * 1000, index + 0
    -- A block that does not fit into its ms takes the next one.
    if index + size > 1000 then ms, index, id = ms + 1000, 0, nil end
    first = ms + index
  else
    -- Many blocks in one ms may have brought the forgotten sequence up to 5 ms ahead of the clock. No server restarts sooner.
    first = us + 5000
  end
  local last = first + size - 1
  if last >= 2 ^ 53 - 1 then return end
  -- The stream must end with the last token.
  if not id or size > 1 then
    redis.call('XADD', sequence, 'MAXLEN', '0', string.format('%.0f-%.0f', math.floor(last / 1000), last % 1000), '', '')
  end
  if sequence_ttl and sequence_ttl ~= '' then redis.call('PEXPIRE', sequence, sequence_ttl) end
  return 'granted', last
end
