-- One row for each schedule of recurring events. Times are seconds since 1970, or zero. No due time up to
-- done_at will be recorded any more. last_at and next_at are for operators.
CREATE TABLE seambus_outbox_recurring (
	source  text   NOT NULL,
	name    text   NOT NULL,
	rule    text   NOT NULL,
	done_at bigint NOT NULL,
	last_at bigint NOT NULL,
	next_at bigint NOT NULL,
	PRIMARY KEY (source, name)
);
