-- The retentions of each subscription, in nanoseconds; 0 means forever. An empty topic stands for
-- all topics of the group. The subscription has no ids up to the row swept_seq of seambus_inbox,
-- which was written at swept_at. Times are microseconds since 1970.
--
-- `seambus verify` reads the other columns. began_at is when the row was inserted. An earlier retention
-- may have deleted ids from before kept_from. types says as JSON which events leave no id.
CREATE TABLE seambus_retentions (
	grp             text   NOT NULL,
	topic           text   NOT NULL,
	ids             bigint NOT NULL,
	dead            bigint NOT NULL,
	discarded       bigint NOT NULL,
	expire_versions bigint NOT NULL,
	swept_seq       bigint NOT NULL DEFAULT 0,
	swept_at        bigint NOT NULL DEFAULT 0,
	began_at        bigint NOT NULL DEFAULT 0,
	kept_from       bigint NOT NULL DEFAULT 0,
	types           text,
	PRIMARY KEY (grp, topic)
);

-- Keys that got past events from a backfill. The broker's events of such a key are stale up to
-- version, and if source recorded them before stale_before. In the row with an empty key,
-- stale_before is when the last key was written.
CREATE TABLE seambus_past_keys (
	grp           text   NOT NULL,
	topic         text   NOT NULL,
	partition_key text   NOT NULL,
	source        text   NOT NULL,
	stale_before  bigint NOT NULL,
	version       numeric(20, 0),
	PRIMARY KEY (grp, topic, partition_key, source)
);
