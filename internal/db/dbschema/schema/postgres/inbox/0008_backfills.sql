-- Past events that a new group handles before its live events. While a backfill runs, the group's
-- row of seambus_held with an empty key stands for all keys of the topic. The past events have the
-- numbers up to up_to in seambus_parked. Parked events with higher numbers wait for them.
ALTER TABLE seambus_held ADD COLUMN up_to bigint NOT NULL DEFAULT 0;

-- next_seq is the number of the next past event in seambus_parked, and position the place in the
-- source after which to continue. Times are microseconds since 1970; 0 means no time.
CREATE TABLE seambus_backfills (
	grp         text   NOT NULL,
	topic       text   NOT NULL,
	first_seq   bigint NOT NULL,
	next_seq    bigint NOT NULL,
	position    text   NOT NULL DEFAULT '',
	events      bigint NOT NULL DEFAULT 0,
	began_at    bigint NOT NULL,
	finished_at bigint NOT NULL DEFAULT 0,
	PRIMARY KEY (grp, topic)
);
