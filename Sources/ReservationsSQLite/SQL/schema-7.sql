-- Version 7: indexes for searches by state and by item. Programs of versions 5 and 6 go on working.
-- Both are partial, so a new hold writes to neither. Only a search says `resolved_at IS NOT NULL`, so no other statement can
-- take the first in place of a narrower index.

CREATE INDEX reservation_by_state ON reservation (state, id) WHERE resolved_at IS NOT NULL;

CREATE INDEX reservation_line_resolved ON reservation_line (bucket_id, reservation_id) WHERE state <> 'held';
