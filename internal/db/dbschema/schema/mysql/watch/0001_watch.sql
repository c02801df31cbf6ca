-- Copies of the latest events of watched topics, which each process of a service reads. grp is the
-- service's group that copies them. header is JSON.
CREATE TABLE IF NOT EXISTS seambus_watch (
	grp       VARBINARY(255) NOT NULL,
	topic     VARBINARY(255) NOT NULL,
	position  BIGINT NOT NULL,
	header    LONGBLOB NOT NULL,
	payload   LONGBLOB NOT NULL,
	copied_at DATETIME(6) NOT NULL,
	PRIMARY KEY (grp, topic, position)
) ENGINE = InnoDB;

-- The newest position of each topic. A transaction that copies events locks this row until it ends,
-- so positions become visible in their order. A position without a copy tells of a missed event.
CREATE TABLE IF NOT EXISTS seambus_watch_ends (
	grp      VARBINARY(255) NOT NULL,
	topic    VARBINARY(255) NOT NULL,
	position BIGINT NOT NULL,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB;
