-- Which handler of a Watermill router stores its ids under a group. The ids in seambus_inbox up to
-- last_seq and began_at are older than the row, and count for all handlers. began_at is in
-- microseconds since 1970.
CREATE TABLE IF NOT EXISTS seambus_handlers (
	grp      VARBINARY(255) NOT NULL,
	topic    VARBINARY(255) NOT NULL,
	handler  VARBINARY(255) NOT NULL,
	last_seq BIGINT         NOT NULL,
	began_at BIGINT         NOT NULL,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB;

-- The messages that a handler has returned, until the router has published them.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'returned'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN returned LONGBLOB');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
