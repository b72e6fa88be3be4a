-- Version 6: references, links between reservations, and the terms of items. Programs of version 5 go on working.
-- All names begin with `reservation`: an application may have its own `item` in this file.

ALTER TABLE reservation ADD COLUMN reference TEXT;
ALTER TABLE reservation ADD COLUMN replaces BLOB;
ALTER TABLE reservation ADD COLUMN replaced_by BLOB;

-- A confirmation's key is the operation, an id and the caller's key, which begins at 46.
UPDATE reservation SET reference = substr(q.key, 46) FROM request q
WHERE q.reservation_id = reservation.id AND q.operation = 'confirm' AND substr(q.key, 45, 1) = char(31);

-- For programs of version 5.
CREATE TRIGGER reservation_keeps_its_payment AFTER INSERT ON request
WHEN NEW.operation = 'confirm' AND substr(NEW.key, 45, 1) = char(31)
BEGIN
    UPDATE reservation SET reference = substr(NEW.key, 46) WHERE id = NEW.reservation_id AND reference IS NULL;
END;

-- Partial, so that a new hold writes to neither.
CREATE INDEX reservation_by_reference ON reservation (reference, id) WHERE reference IS NOT NULL;
CREATE INDEX reservation_resolved_of ON reservation (holder, id) WHERE state <> 'held';

CREATE TABLE reservation_item (
    item TEXT NOT NULL PRIMARY KEY CHECK (item <> ''),
    buyer_limit INTEGER CHECK (buyer_limit > 0),
    -- When it got its present limit: what buyers had before may exceed it.
    limited_at INTEGER NOT NULL DEFAULT 0,
    closed INTEGER NOT NULL DEFAULT 0 CHECK (closed IN (0, 1)),
    -- A JSON object of texts.
    attributes TEXT NOT NULL DEFAULT '{}'
) STRICT, WITHOUT ROWID;

-- Binds programs that know no terms. A change may keep what the buyer had, which only its rule can tell.
CREATE TRIGGER reservation_keeps_to_terms BEFORE INSERT ON reservation_line
BEGIN
    SELECT iif(i.closed, RAISE(ABORT, 'the item is closed'), RAISE(ABORT, 'the buyer would exceed the limit of the item'))
    FROM bucket b CROSS JOIN reservation_item i ON i.item = b.item CROSS JOIN reservation r ON r.id = NEW.reservation_id
    WHERE b.id = NEW.bucket_id AND r.replaces IS NULL AND (
        i.closed OR i.buyer_limit IS NOT NULL AND i.buyer_limit < NEW.quantity + (
            SELECT coalesce(sum(l.quantity), 0) FROM reservation_line l CROSS JOIN bucket o ON o.id = l.bucket_id
            WHERE o.item = i.item AND l.reservation_id IN (
                SELECT id FROM reservation WHERE holder = r.holder AND state = 'held' AND expires_at > r.created_at
                UNION ALL SELECT id FROM reservation WHERE holder = r.holder AND state <> 'held' AND +state = 'confirmed'
            )
        )
    );
END;
