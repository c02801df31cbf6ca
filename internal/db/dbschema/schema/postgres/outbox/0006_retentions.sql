-- The retentions with which the relays of each source have run, in nanoseconds. runs_until is when
-- the lease of the last such relay ends, in microseconds since 1970.
CREATE TABLE seambus_outbox_retentions (
	source     text   NOT NULL,
	retention  bigint NOT NULL,
	runs_until bigint NOT NULL,
	PRIMARY KEY (source, retention)
);
