-- Version 8: exchanges, windows of sale, and the locations of seats. Programs of versions 5 to 7 go on working.

-- Without a CHECK, for which SQLite would read the whole table.
ALTER TABLE reservation ADD COLUMN is_exchange INTEGER NOT NULL DEFAULT 0;

ALTER TABLE reservation_item ADD COLUMN opens_at INTEGER;
ALTER TABLE reservation_item ADD COLUMN closes_at INTEGER;
-- When it got its present window: earlier sales may lie outside of it.
ALTER TABLE reservation_item ADD COLUMN scheduled_at INTEGER NOT NULL DEFAULT 0;

CREATE TABLE reservation_seat (
    item TEXT NOT NULL,
    label TEXT NOT NULL,
    section TEXT NOT NULL,
    row_name TEXT NOT NULL,
    number TEXT NOT NULL,
    place INTEGER NOT NULL CHECK (place BETWEEN 0 AND 100000),
    row_order INTEGER NOT NULL CHECK (row_order BETWEEN 0 AND 1000000),
    rank INTEGER CHECK (rank BETWEEN 0 AND 1000000000),
    PRIMARY KEY (item, label)
) STRICT, WITHOUT ROWID;

-- Tells processes that keep a layout in memory when to read it again.
CREATE TABLE reservation_layout (
    item TEXT NOT NULL PRIMARY KEY,
    version INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Binds programs that know no windows. A change may keep what the buyer had, but a late confirmation takes all anew.
CREATE TRIGGER reservation_keeps_to_window BEFORE INSERT ON reservation_line
BEGIN
    SELECT RAISE(ABORT, 'the item is not on sale at this time')
    FROM bucket b CROSS JOIN reservation_item i ON i.item = b.item CROSS JOIN reservation r ON r.id = NEW.reservation_id
    WHERE b.id = NEW.bucket_id AND (r.created_at < i.opens_at OR r.created_at >= i.closes_at) AND NEW.quantity > coalesce((
        SELECT l.quantity FROM reservation o CROSS JOIN reservation_line l ON l.reservation_id = o.id
        WHERE o.id = r.replaces AND o.state <> 'expired' AND l.bucket_id = NEW.bucket_id
    ), 0);
END;
