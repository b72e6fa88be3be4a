-- Version 10: refused payments, and the bookmarks of the feed's consumers. Programs of versions 5 to 9 go on working.

-- `purchase` is the smaller of the hold's id and the id of its late sale, as the key of a confirmation has it.
CREATE TABLE reservation_refused_payment (
    purchase TEXT NOT NULL,
    payment TEXT NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (purchase, payment)
) STRICT, WITHOUT ROWID;

CREATE TABLE reservation_feed_consumer (
    name TEXT NOT NULL PRIMARY KEY,
    bookmark TEXT NOT NULL,
    token INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Binds programs that know no refusals. A confirmation's key has the purchase at 9, and the payment at 46.
CREATE TRIGGER reservation_keeps_to_refusals BEFORE INSERT ON request
WHEN NEW.operation = 'confirm'
BEGIN
    SELECT RAISE(ABORT, 'the payment has been refused') FROM reservation_refused_payment
    WHERE purchase = substr(NEW.key, 9, 36) AND payment = substr(NEW.key, 46);
END;
