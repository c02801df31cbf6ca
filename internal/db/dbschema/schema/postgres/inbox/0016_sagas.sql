-- The instances of sagas. status is 'waiting' (for the start), 'open' or 'finished'. state is the
-- user's JSON. details is JSON with deadlines, early events and skipped events. After due_at a
-- finished instance is deleted, and any other one is overdue.
CREATE TABLE seambus_sagas (
	id         text        NOT NULL,
	saga       text        NOT NULL,
	status     text        NOT NULL,
	state      text        NOT NULL,
	details    text        NOT NULL,
	created_at timestamptz NOT NULL,
	updated_at timestamptz NOT NULL,
	due_at     timestamptz NOT NULL,
	PRIMARY KEY (id, saga)
) WITH (fillfactor = 85);

CREATE INDEX seambus_sagas_due ON seambus_sagas (status, due_at);
