-- Copies of the latest events of watched topics, which each process of a service reads. grp is the
-- service's group that copies them. header is JSON.
CREATE TABLE seambus_watch (
	grp       TEXT NOT NULL,
	topic     TEXT NOT NULL,
	position  INTEGER NOT NULL,
	header    BLOB NOT NULL,
	payload   BLOB NOT NULL,
	copied_at INTEGER NOT NULL,
	PRIMARY KEY (grp, topic, position)
) STRICT;

-- The newest position of each topic. A transaction that copies events locks this row until it ends,
-- so positions become visible in their order. A position without a copy tells of a missed event.
CREATE TABLE seambus_watch_ends (
	grp      TEXT NOT NULL,
	topic    TEXT NOT NULL,
	position INTEGER NOT NULL,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;
