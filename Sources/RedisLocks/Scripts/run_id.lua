-- RUN ID: tells which server process runs a script whose first key is KEYS[1]. It touches no key.
--
-- Reply the run_id, or nil if the server reports none
return string.match(redis.call('INFO', 'server'), 'run_id:(%w+)')
