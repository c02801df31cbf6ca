-- The retentions of each subscription, in nanoseconds; 0 means forever. An empty topic stands for
-- all topics of the group. The subscription has no ids up to the row swept_seq of seambus_inbox,
-- which was written at swept_at. Times are microseconds since 1970.
--
-- `seambus verify` reads the other columns. began_at is when the row was inserted. An earlier retention
-- may have deleted ids from before kept_from. types says as JSON which events leave no id.
CREATE TABLE seambus_retentions (
	grp             TEXT    NOT NULL,
	topic           TEXT    NOT NULL,
	ids             INTEGER NOT NULL,
	dead            INTEGER NOT NULL,
	discarded       INTEGER NOT NULL,
	expire_versions INTEGER NOT NULL,
	swept_seq       INTEGER NOT NULL DEFAULT 0,
	swept_at        INTEGER NOT NULL DEFAULT 0,
	began_at        INTEGER NOT NULL DEFAULT 0,
	kept_from       INTEGER NOT NULL DEFAULT 0,
	types           TEXT,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;

-- Keys that got past events from a backfill. The broker's events of such a key are stale up to
-- version, and if source recorded them before stale_before. In the row with an empty key,
-- stale_before is when the last key was written.
CREATE TABLE seambus_past_keys (
	grp           TEXT    NOT NULL,
	topic         TEXT    NOT NULL,
	partition_key TEXT    NOT NULL,
	source        TEXT    NOT NULL,
	stale_before  INTEGER NOT NULL,
	version       ANY,
	PRIMARY KEY (grp, topic, partition_key, source)
) STRICT, WITHOUT ROWID;
