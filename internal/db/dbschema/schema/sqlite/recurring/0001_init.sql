-- One row for each schedule of recurring events. Times are seconds since 1970, or zero. No due time up to
-- done_at will be recorded any more. last_at and next_at are for operators.
CREATE TABLE seambus_outbox_recurring (
	source  TEXT    NOT NULL,
	name    TEXT    NOT NULL,
	rule    TEXT    NOT NULL,
	done_at INTEGER NOT NULL,
	last_at INTEGER NOT NULL,
	next_at INTEGER NOT NULL,
	PRIMARY KEY (source, name)
) STRICT, WITHOUT ROWID;
