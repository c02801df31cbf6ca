-- Copies of the latest events of watched topics, which each process of a service reads. grp is the
-- service's group that copies them. header is JSON.
CREATE TABLE seambus_watch (
	grp       text COLLATE "C" NOT NULL,
	topic     text COLLATE "C" NOT NULL,
	position  bigint NOT NULL,
	header    bytea NOT NULL,
	payload   bytea NOT NULL,
	copied_at timestamptz NOT NULL,
	PRIMARY KEY (grp, topic, position)
);

-- The newest position of each topic. A transaction that copies events locks this row until it ends,
-- so positions become visible in their order. A position without a copy tells of a missed event.
CREATE TABLE seambus_watch_ends (
	grp      text COLLATE "C" NOT NULL,
	topic    text COLLATE "C" NOT NULL,
	position bigint NOT NULL,
	PRIMARY KEY (grp, topic)
) WITH (fillfactor = 10);
