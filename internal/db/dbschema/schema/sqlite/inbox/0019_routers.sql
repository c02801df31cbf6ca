-- Which handler of a Watermill router stores its ids under a group. The ids in seambus_inbox up to
-- last_seq and began_at are older than the row, and count for all handlers. began_at is in
-- microseconds since 1970.
CREATE TABLE seambus_handlers (
	grp      TEXT NOT NULL,
	topic    TEXT NOT NULL,
	handler  TEXT NOT NULL,
	last_seq INTEGER NOT NULL,
	began_at INTEGER NOT NULL,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;

-- The messages that a handler has returned, until the router has published them.
ALTER TABLE seambus_inbox ADD COLUMN returned BLOB;
