-- Version 9: the version of the items' terms. Programs of versions 5 to 8 go on working.

-- Tells processes that keep the terms in memory when to read them again. The version is random, so a restore cannot repeat one.
CREATE TABLE reservation_terms_version (version INTEGER NOT NULL) STRICT;

INSERT INTO reservation_terms_version VALUES (0);

CREATE TRIGGER reservation_item_added AFTER INSERT ON reservation_item
BEGIN
    UPDATE reservation_terms_version SET version = random();
END;

CREATE TRIGGER reservation_item_changed AFTER UPDATE ON reservation_item
BEGIN
    UPDATE reservation_terms_version SET version = random();
END;
