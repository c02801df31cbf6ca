-- The instances of sagas. status is 'waiting' (for the start), 'open' or 'finished'. state is the
-- user's JSON. details is JSON with deadlines, early events and skipped events. After due_at a
-- finished instance is deleted, and any other one is overdue.
CREATE TABLE seambus_sagas (
	id         TEXT    NOT NULL,
	saga       TEXT    NOT NULL,
	status     TEXT    NOT NULL,
	state      TEXT    NOT NULL,
	details    TEXT    NOT NULL,
	created_at INTEGER NOT NULL,
	updated_at INTEGER NOT NULL,
	due_at     INTEGER NOT NULL,
	PRIMARY KEY (id, saga)
) STRICT;

CREATE INDEX seambus_sagas_due ON seambus_sagas (status, due_at);
