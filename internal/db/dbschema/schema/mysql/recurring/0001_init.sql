-- One row for each schedule of recurring events. Times are seconds since 1970, or zero. No due time up to
-- done_at will be recorded any more. last_at and next_at are for operators.
CREATE TABLE IF NOT EXISTS seambus_outbox_recurring (
	source  VARBINARY(1024) NOT NULL,
	name    VARBINARY(255)  NOT NULL,
	rule    VARBINARY(1024) NOT NULL,
	done_at BIGINT          NOT NULL,
	last_at BIGINT          NOT NULL,
	next_at BIGINT          NOT NULL,
	PRIMARY KEY (source, name)
) ENGINE = InnoDB;
