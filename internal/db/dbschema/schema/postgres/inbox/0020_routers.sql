-- The messages that a handler has returned, until the router has published them.
ALTER TABLE seambus_inbox ADD COLUMN returned bytea;

-- Which handler of a Watermill router stores its ids under a group. The ids in seambus_inbox up to
-- last_seq and began_at are older than the row, and count for all handlers. began_at is in
-- microseconds since 1970.
CREATE TABLE seambus_handlers (
	grp      text   NOT NULL,
	topic    text   NOT NULL,
	handler  text   NOT NULL,
	last_seq bigint NOT NULL,
	began_at bigint NOT NULL,
	PRIMARY KEY (grp, topic)
);
