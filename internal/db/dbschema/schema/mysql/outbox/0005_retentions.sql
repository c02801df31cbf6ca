-- The retentions with which the relays of each source have run, in nanoseconds. runs_until is when
-- the lease of the last such relay ends, in microseconds since 1970.
CREATE TABLE IF NOT EXISTS seambus_outbox_retentions (
	source     VARBINARY(1024) NOT NULL,
	retention  BIGINT          NOT NULL,
	runs_until BIGINT          NOT NULL,
	PRIMARY KEY (source, retention)
) ENGINE = InnoDB;
