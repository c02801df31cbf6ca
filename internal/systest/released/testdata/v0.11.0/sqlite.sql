CREATE TABLE seambus_inbox (
    seq           INTEGER PRIMARY KEY,
    grp           TEXT    NOT NULL,
    source        TEXT    NOT NULL,
    event_id      TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    handled_at    INTEGER NOT NULL,
    stale         INTEGER NOT NULL DEFAULT 0,
    UNIQUE (grp, source, event_id)
) STRICT;
CREATE TABLE seambus_versions (
    grp           TEXT NOT NULL,
    topic         TEXT NOT NULL,
    partition_key TEXT NOT NULL,
    version       ANY  NOT NULL,
    PRIMARY KEY (grp, topic, partition_key)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_attempts (
    grp        TEXT    NOT NULL,
    source     TEXT    NOT NULL,
    event_id   TEXT    NOT NULL,
    attempts   INTEGER NOT NULL,
    history    TEXT    NOT NULL DEFAULT '[]', -- of failures, JSON
    began_at   INTEGER NOT NULL,
    updated_at INTEGER NOT NULL,
    PRIMARY KEY (grp, source, event_id)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_parked (
    seq           INTEGER PRIMARY KEY AUTOINCREMENT,
    grp           TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    source        TEXT    NOT NULL,
    event_id      TEXT    NOT NULL,
    event_type    TEXT    NOT NULL,
    handler       TEXT    NOT NULL,
    message_uuid  TEXT    NOT NULL,
    metadata      TEXT    NOT NULL,
    payload       BLOB    NOT NULL,
    state         TEXT    NOT NULL,
    holds         INTEGER NOT NULL DEFAULT 0,
    attempts      INTEGER NOT NULL,
    class         TEXT    NOT NULL,
    reason        TEXT    NOT NULL,
    history       TEXT    NOT NULL DEFAULT '[]', -- of failed attempts, JSON
    first_attempt INTEGER NOT NULL DEFAULT 0,
    parked_at     INTEGER NOT NULL,
    revision      INTEGER NOT NULL DEFAULT 0,
    UNIQUE (grp, source, event_id)
) STRICT;
CREATE INDEX seambus_parked_key ON seambus_parked (grp, topic, partition_key, seq);
CREATE TABLE seambus_held (
    grp           TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    state         TEXT    NOT NULL,
    not_before    INTEGER NOT NULL DEFAULT 0,
    since         INTEGER NOT NULL,
    touched       INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (grp, topic, partition_key)
) STRICT, WITHOUT ROWID;
CREATE INDEX seambus_held_due ON seambus_held (grp, topic, not_before) WHERE state = 'replay';
CREATE TABLE seambus_audit (
    seq           INTEGER PRIMARY KEY AUTOINCREMENT,
    at            INTEGER NOT NULL,
    who           TEXT    NOT NULL,
    why           TEXT    NOT NULL,
    action        TEXT    NOT NULL,
    grp           TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    source        TEXT    NOT NULL,
    event_id      TEXT    NOT NULL
) STRICT;
DROP INDEX seambus_parked_key;
CREATE INDEX seambus_parked_key ON seambus_parked (partition_key, grp, topic, seq);
CREATE INDEX seambus_parked_id ON seambus_parked (event_id);
CREATE INDEX seambus_parked_state ON seambus_parked (state, seq);
CREATE INDEX seambus_parked_class ON seambus_parked (class, seq);
CREATE INDEX seambus_parked_type ON seambus_parked (event_type, seq);
CREATE INDEX seambus_parked_group ON seambus_parked (grp, seq);
CREATE INDEX seambus_parked_topic ON seambus_parked (topic, seq);
CREATE INDEX seambus_parked_time ON seambus_parked (parked_at, seq);
CREATE INDEX seambus_parked_since ON seambus_parked (state, parked_at, seq);
CREATE INDEX seambus_parked_backlog ON seambus_parked (state, class, parked_at, seq);
ALTER TABLE seambus_inbox ADD COLUMN place INTEGER NOT NULL DEFAULT 0;
ALTER TABLE seambus_parked ADD COLUMN after_handled INTEGER;
ALTER TABLE seambus_inbox RENAME TO seambus_inbox_before;
CREATE TABLE seambus_inbox (
    seq           INTEGER PRIMARY KEY,
    grp           TEXT    NOT NULL,
    source        TEXT    NOT NULL,
    event_id      TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    handled_at    INTEGER NOT NULL,
    stale         INTEGER NOT NULL DEFAULT 0,
    place         INTEGER NOT NULL DEFAULT 0,
    UNIQUE (grp, source, event_id, topic)
) STRICT;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place)
SELECT seq, grp, source, event_id, topic, partition_key, handled_at, stale, place FROM seambus_inbox_before ORDER BY seq;
DROP TABLE seambus_inbox_before;
ALTER TABLE seambus_parked ADD COLUMN cause TEXT;
CREATE INDEX seambus_parked_cause ON seambus_parked (cause, seq, state);
ALTER TABLE seambus_audit ADD COLUMN detail TEXT NOT NULL DEFAULT '';
CREATE INDEX seambus_audit_event ON seambus_audit (event_id, seq);
CREATE TABLE seambus_notes (
	cause TEXT    NOT NULL PRIMARY KEY,
	who   TEXT    NOT NULL,
	note  TEXT    NOT NULL,
	link  TEXT    NOT NULL,
	at    INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_pauses (
	grp   TEXT    NOT NULL,
	topic TEXT    NOT NULL,
	who   TEXT    NOT NULL,
	why   TEXT    NOT NULL,
	at    INTEGER NOT NULL,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;
ALTER TABLE seambus_held ADD COLUMN up_to INTEGER NOT NULL DEFAULT 0;
CREATE TABLE seambus_backfills (
	grp         TEXT    NOT NULL,
	topic       TEXT    NOT NULL,
	first_seq   INTEGER NOT NULL,
	next_seq    INTEGER NOT NULL,
	position    TEXT    NOT NULL DEFAULT '',
	events      INTEGER NOT NULL DEFAULT 0,
	began_at    INTEGER NOT NULL,
	finished_at INTEGER NOT NULL DEFAULT 0,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;
CREATE INDEX seambus_parked_groups ON seambus_parked (grp, state, class, parked_at);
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
CREATE TABLE seambus_past_keys (
	grp           TEXT    NOT NULL,
	topic         TEXT    NOT NULL,
	partition_key TEXT    NOT NULL,
	source        TEXT    NOT NULL,
	stale_before  INTEGER NOT NULL,
	version       ANY,
	PRIMARY KEY (grp, topic, partition_key, source)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_rates (
	grp      TEXT    NOT NULL,
	revision INTEGER NOT NULL,
	shares   TEXT    NOT NULL,
	PRIMARY KEY (grp)
) STRICT, WITHOUT ROWID;
ALTER TABLE seambus_parked ADD COLUMN stale_version TEXT NOT NULL DEFAULT '';
ALTER TABLE seambus_retentions ADD COLUMN stale INTEGER NOT NULL DEFAULT 2592000000000000;
ALTER TABLE seambus_parked ADD COLUMN waiting TEXT;
CREATE TABLE seambus_members (
	grp        TEXT    NOT NULL,
	topic      TEXT    NOT NULL,
	member_id  TEXT    NOT NULL,
	expires_at INTEGER NOT NULL,
	behind     INTEGER NOT NULL,
	oldest     INTEGER NOT NULL,
	PRIMARY KEY (grp, topic, member_id)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_sagas (
	id         TEXT    NOT NULL,
	saga       TEXT    NOT NULL,
	status     TEXT    NOT NULL,
	state      TEXT    NOT NULL,
	details    TEXT    NOT NULL,
	created_at INTEGER NOT NULL,
	updated_at INTEGER NOT NULL,
	due_at     INTEGER NOT NULL,
	PRIMARY KEY (id, saga)
) STRICT;
CREATE INDEX seambus_sagas_due ON seambus_sagas (status, due_at);
ALTER TABLE seambus_backfills ADD COLUMN earlier_seq INTEGER NOT NULL DEFAULT 0;
CREATE TABLE seambus_routes (
	grp      TEXT NOT NULL,
	topic    TEXT NOT NULL,
	revision INTEGER NOT NULL,
	progress TEXT NOT NULL,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;
ALTER TABLE seambus_inbox ADD COLUMN checksum INTEGER NOT NULL DEFAULT 0;
CREATE TABLE seambus_handlers (
	grp      TEXT NOT NULL,
	topic    TEXT NOT NULL,
	handler  TEXT NOT NULL,
	last_seq INTEGER NOT NULL,
	began_at INTEGER NOT NULL,
	PRIMARY KEY (grp, topic)
) STRICT, WITHOUT ROWID;
ALTER TABLE seambus_inbox ADD COLUMN returned BLOB;
CREATE INDEX seambus_inbox_key ON seambus_inbox (partition_key);
CREATE INDEX seambus_parked_lists ON seambus_parked (grp, topic, state, seq) WHERE length(grp) >= 0;
CREATE INDEX seambus_audit_key ON seambus_audit (partition_key, seq);
CREATE TABLE seambus_outbox (
	seq               INTEGER PRIMARY KEY,
	event_id          TEXT    NOT NULL UNIQUE,
	source            TEXT    NOT NULL DEFAULT '',
	topic             TEXT    NOT NULL,
	type              TEXT    NOT NULL,
	schema_version    TEXT    NOT NULL DEFAULT '',
	content_type      TEXT    NOT NULL DEFAULT 'application/json',
	partition_key     TEXT    NOT NULL DEFAULT '',
	aggregate_version TEXT,
	payload           ANY     NOT NULL DEFAULT x'',
	metadata          TEXT    NOT NULL DEFAULT '',
	created_at        INTEGER NOT NULL DEFAULT 0,
	available_at      INTEGER NOT NULL DEFAULT 0,
	last_attempt_at   INTEGER,
	published_at      INTEGER,
	replayed_at       INTEGER,
	attempts          INTEGER NOT NULL DEFAULT 0,
	error_class       TEXT    NOT NULL DEFAULT '',
	last_error        TEXT    NOT NULL DEFAULT '',
	generation        INTEGER NOT NULL DEFAULT 0,
	shard             INTEGER NOT NULL DEFAULT -1,
	state             INTEGER NOT NULL DEFAULT 0,
	CONSTRAINT seambus_outbox_values CHECK (seq > 0 AND shard BETWEEN -1 AND 1023 AND state BETWEEN 0 AND 4 AND generation >= 0
		AND attempts BETWEEN 0 AND 1000000000 AND created_at BETWEEN 0 AND 253402300799999999)
) STRICT;
CREATE INDEX seambus_outbox_head ON seambus_outbox (seq, shard) WHERE state = 0;
CREATE INDEX seambus_outbox_blocked ON seambus_outbox (topic, partition_key, seq, state, shard, available_at, created_at, replayed_at)
	WHERE state IN (1, 2);
CREATE TABLE seambus_outbox_leases (
	range_id   INTEGER PRIMARY KEY,
	owner      TEXT    NOT NULL DEFAULT '',
	token      INTEGER NOT NULL DEFAULT 0,
	expires_at INTEGER NOT NULL DEFAULT 0
);
INSERT INTO seambus_outbox_leases (range_id) VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15);
CREATE TABLE seambus_outbox_relays (
	owner      TEXT PRIMARY KEY,
	expires_at INTEGER NOT NULL
) WITHOUT ROWID;
CREATE TABLE seambus_outbox_locks (
	name    TEXT    PRIMARY KEY,
	changes INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;
INSERT INTO seambus_outbox_locks (name) VALUES ('operator');
CREATE TABLE seambus_outbox_audit (
	seq      INTEGER PRIMARY KEY AUTOINCREMENT,
	at       INTEGER NOT NULL,
	who      TEXT    NOT NULL,
	why      TEXT    NOT NULL,
	action   TEXT    NOT NULL,
	chosen   TEXT    NOT NULL,
	event_id TEXT    NOT NULL,
	rows_changed INTEGER NOT NULL
) STRICT;
ALTER TABLE seambus_outbox_leases ADD COLUMN ttl INTEGER NOT NULL DEFAULT 0;
ALTER TABLE seambus_outbox_relays ADD COLUMN ttl INTEGER NOT NULL DEFAULT 0;
DROP INDEX seambus_outbox_head;
DROP INDEX seambus_outbox_blocked;
ALTER TABLE seambus_outbox RENAME TO seambus_outbox_before;
CREATE TABLE seambus_outbox (
	seq               INTEGER PRIMARY KEY,
	event_id          TEXT    NOT NULL,
	source            TEXT    NOT NULL DEFAULT '',
	topic             TEXT    NOT NULL,
	type              TEXT    NOT NULL,
	schema_version    TEXT    NOT NULL DEFAULT '',
	content_type      TEXT    NOT NULL DEFAULT 'application/json',
	partition_key     TEXT    NOT NULL DEFAULT '',
	aggregate_version TEXT,
	payload           ANY     NOT NULL DEFAULT x'',
	metadata          TEXT    NOT NULL DEFAULT '',
	created_at        INTEGER NOT NULL DEFAULT 0,
	available_at      INTEGER NOT NULL DEFAULT 0,
	last_attempt_at   INTEGER,
	published_at      INTEGER,
	replayed_at       INTEGER,
	attempts          INTEGER NOT NULL DEFAULT 0,
	error_class       TEXT    NOT NULL DEFAULT '',
	last_error        TEXT    NOT NULL DEFAULT '',
	generation        INTEGER NOT NULL DEFAULT 0,
	shard             INTEGER NOT NULL DEFAULT -1,
	state             INTEGER NOT NULL DEFAULT 0,
	UNIQUE (event_id, topic),
	CONSTRAINT seambus_outbox_values CHECK (seq > 0 AND shard BETWEEN -1 AND 1023 AND state BETWEEN 0 AND 4 AND generation >= 0
		AND attempts BETWEEN 0 AND 1000000000 AND created_at BETWEEN 0 AND 253402300799999999)
) STRICT;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at,
	available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state)
SELECT seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at,
	available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state
FROM seambus_outbox_before ORDER BY seq;
DROP TABLE seambus_outbox_before;
CREATE INDEX seambus_outbox_head ON seambus_outbox (seq, shard) WHERE state = 0;
CREATE INDEX seambus_outbox_blocked ON seambus_outbox (topic, partition_key, seq, state, shard, available_at, created_at, replayed_at)
	WHERE state IN (1, 2);
CREATE TABLE seambus_outbox_scheduled (
	seq               INTEGER PRIMARY KEY,
	event_id          TEXT    NOT NULL,
	source            TEXT    NOT NULL DEFAULT '',
	topic             TEXT    NOT NULL,
	type              TEXT    NOT NULL,
	schema_version    TEXT    NOT NULL DEFAULT '',
	content_type      TEXT    NOT NULL DEFAULT 'application/json',
	partition_key     TEXT    NOT NULL DEFAULT '',
	aggregate_version TEXT,
	payload           ANY     NOT NULL DEFAULT x'',
	metadata          TEXT    NOT NULL DEFAULT '',
	created_at        INTEGER NOT NULL DEFAULT 0,
	shard             INTEGER NOT NULL DEFAULT -1,
	due_at            INTEGER NOT NULL,
	UNIQUE (event_id, topic)
) STRICT;
CREATE INDEX seambus_outbox_scheduled_due ON seambus_outbox_scheduled (due_at, seq);
CREATE INDEX seambus_outbox_scheduled_key ON seambus_outbox_scheduled (topic, partition_key);
CREATE INDEX seambus_outbox_audit_event ON seambus_outbox_audit (event_id, seq);
CREATE TABLE seambus_outbox_retentions (
	source     TEXT    NOT NULL,
	retention  INTEGER NOT NULL,
	runs_until INTEGER NOT NULL,
	PRIMARY KEY (source, retention)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER IF NOT EXISTS seambus_outbox_time AFTER INSERT ON seambus_outbox WHEN NEW.created_at = 0
BEGIN UPDATE seambus_outbox SET created_at = CAST((julianday('now') - 2440587.5) * 86400000000 AS INTEGER) WHERE seq = NEW.seq; END;
CREATE TABLE seambus_outbox_routes (
	topic TEXT NOT NULL,
	token INTEGER NOT NULL,
	plan  TEXT NOT NULL,
	PRIMARY KEY (topic)
) STRICT, WITHOUT ROWID;
CREATE INDEX seambus_outbox_key ON seambus_outbox (partition_key) WHERE state >= 3 AND partition_key <> '';
CREATE INDEX seambus_outbox_topic ON seambus_outbox (state, topic, published_at) WHERE state >= 3;
CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at INTEGER NOT NULL, PRIMARY KEY (set_name, version));
DELETE FROM seambus_migrations;
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1799427509923143);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1799427509929388);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1799427509930742);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1799427509932191);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1799427509933726);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1799427509933953);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1799427509934091);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1799427509934749);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1799427509934863);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1799427509935078);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1799427509935221);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1799427509936380);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1799427509936937);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1799427509937099);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1799427509937296);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1799427509953970);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1799427509954156);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1799427509954776);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1799427509964100);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 20, '0020_keys', 1799427509964272);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 21, '0021_searches', 1799427509964489);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1799427509856774);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1799427509857316);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1799427509858802);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1799427509859085);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1799427509859193);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1799427509868439);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1799427509868645);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 8, '0008_searches', 1799427509868843);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'billing', 'orders', 'x-1', 'orders', 'x', 1799427509990492, 0, 0, 7245638272, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'mail', 'orders', 'x-1', 'orders', 'x', 1799427509993485, 0, 0, 7245638272, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (3, 'mail', 'orders', 'l-1', 'orders', 'l', 1799427509996103, 0, 0, 4363909996, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (4, 'mail', 'orders', 'l-2', 'orders', 'l', 1799427510001079, 0, 0, 5116810229, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (5, 'mail', 'orders', 'x-2', 'orders', 'x', 1799427510001760, 0, 0, 6899106329, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (6, 'billing', 'orders', 'm-1', 'orders', 'm', 1799427510021459, 0, 0, 8323935524, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (7, 'billing', 'orders', 'u-1', 'orders', 'u', 1799427510021714, 0, 0, 5324491884, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (8, 'mail', 'orders', 'x-3', 'orders', 'x', 1799427510021876, 0, 0, 6586800750, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (9, 'billing', 'orders', 'g-1', 'orders', 'g', 1799427510022127, 0, 0, 7076251090, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (10, 'mail', 'orders', 'x-4', 'orders', 'x', 1799427510035612, 0, 0, 8371262251, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (11, 'billing', 'orders', 'm-2', 'orders', 'm', 1799427510049114, 0, 0, 7596049853, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (12, 'mail', 'orders', 'm-2', 'orders', 'm', 1799427510054153, 0, 5, 7596049853, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (13, 'mail', 'orders', 'g-1', 'orders', 'g', 1799427510109876, 1, 2, 0, NULL);
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'g', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'm', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'u', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'x', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'l', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'm', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'x', 4);
DELETE FROM seambus_attempts;
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders', 't-1', 2, '[{"attempt":1,"time":"2027-01-08T16:58:30.111224798Z","class":"transient","reason":"timeout of the bank"}]', 1799427510110976, 1799427510111561);
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders1c168adb00d208e4', 'l-1', 1, '[{"attempt":1,"time":"2027-01-08T16:58:29.993231697Z","node":"host/1","class":"transient","reason":"the bank is closed"}]', 1799427509991023, 1799427509991024);
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (1, 'mail', 'orders', 'u', 'orders', 'u-1', 'order.step', 'orders/mail', 'u-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"u-1","ce_id":"u-1","ce_partitionkey":"u","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"u","ce_time":"2027-01-08T16:58:29.989096844Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2275222C226E223A317D', 'dead', 1, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2027-01-08T16:58:29.999979323Z","node":"host/1","class":"permanent","reason":"no address"}]', 1799427509992842, 1799427509999997, 0, 1799427509999997, '72931beaed067e3a', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (2, 'mail', 'orders', 'g', 'orders', 'g-1', 'order.step', 'orders/mail', 'g-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"g-1","ce_id":"g-1","ce_partitionkey":"g","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"g","ce_time":"2027-01-08T16:58:29.989102635Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2267222C226E223A317D', 'discarded', 0, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2027-01-08T16:58:30.000524023Z","node":"host/1","class":"permanent","reason":"no address"}]', 1799427509992917, 1799427510000539, 1, 1799427510000539, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (3, 'mail', 'orders', 'm', 'orders', 'm-1', 'order.step', 'orders/mail', 'm-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"m-1","ce_id":"m-1","ce_partitionkey":"m","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"m","ce_time":"2027-01-08T16:58:29.989085132Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226D222C226E223A317D', 'dead', 0, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2027-01-08T16:58:29.998410706Z","node":"host/1","class":"permanent","reason":"no address"}]', 1799427509992765, 1799427509998432, 0, 1799427509998432, '72931beaed067e3a', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (4, 'billing', 'orders', 'l', 'orders', 'l-1', 'order.step', '', 'l-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"l-1","ce_id":"l-1","ce_partitionkey":"l","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2027-01-08T16:58:29.989058442Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226C222C226E223A317D', 'ready', 0, 0, 'transient', '', '[]', 1799427509991023, 1799427510037198, 0, NULL, '', '', '{"attempts":1,"failures":[{"attempt":1,"time":"2027-01-08T16:58:29.993231697Z","node":"host/1","class":"transient","reason":"the bank is closed"}],"began":"2027-01-08T16:58:29.991023Z","last":{"attempt":1,"time":"2027-01-08T16:58:30.021386091Z","node":"host/1","class":"transient","reason":"the bank is closed"},"due":"2027-01-08T16:59:30.021394566Z","handler":"orders/billing","holds":true,"revision":0}');
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (6, 'billing', 'orders', 'l', 'orders', 'l-2', 'order.step', '', 'l-2', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"l-2","ce_id":"l-2","ce_partitionkey":"l","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2027-01-08T16:58:29.989063752Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226C222C226E223A327D', 'held', 0, 0, '', '', '[]', 0, 1799427510052553, 0, NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (7, 'billing', 'orders', 'x', 'orders', 'x-2', 'order.step', 'orders/billing', 'x-2', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"x-2","ce_id":"x-2","ce_partitionkey":"x","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2027-01-08T16:58:29.988994402Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A327D', 'dead', 1, 2, 'transient', 'no such account', '[{"attempt":1,"time":"2027-01-08T16:58:30.034977222Z","node":"host/1","class":"transient","reason":"no such account"},{"attempt":2,"time":"2027-01-08T16:58:30.052206617Z","node":"host/1","class":"transient","reason":"no such account"}]', 1799427510019415, 1799427510054006, 0, 1799427510054006, '02bf08db335a74a5', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (8, 'billing', 'orders', 'x', 'orders', 'x-3', 'order.step', '', 'x-3', '{"ce_aggregateversion":"00000000000000000003","ce_correlationid":"x-3","ce_id":"x-3","ce_partitionkey":"x","ce_sequence":"00000000000000000003","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2027-01-08T16:58:29.988999652Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A337D', 'held', 0, 0, '', '', '[]', 0, 1799427510071078, 0, NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (9, 'billing', 'orders', 'x', 'orders', 'x-4', 'order.step', '', 'x-4', '{"ce_aggregateversion":"00000000000000000004","ce_correlationid":"x-4","ce_id":"x-4","ce_partitionkey":"x","ce_sequence":"00000000000000000004","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2027-01-08T16:58:29.98900389Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A347D', 'held', 0, 0, '', '', '[]', 0, 1799427510073549, 0, NULL, '', '', NULL);
DELETE FROM sqlite_sequence WHERE name = 'seambus_parked';
INSERT INTO sqlite_sequence VALUES ('seambus_parked', 9);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('billing', 'orders', 'l', 'replay', 1799427570038703, 1799427510036864, 1, 0);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('billing', 'orders', 'x', 'held', 0, 1799427510060128, 2, 0);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('mail', 'orders', 'u', 'held', 0, 1799427510002448, 0, 0);
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES (1, 1799427510110039, 'cid', 'the customer has left', 'discard', 'mail', 'orders', 'g', 'orders', 'g-1', 'given up in attempt 1: permanent: no address');
DELETE FROM sqlite_sequence WHERE name = 'seambus_audit';
INSERT INTO sqlite_sequence VALUES ('seambus_audit', 1);
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('billing', 'orders', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1799427509972287, 0, '{"ignored":{"":false,"order.step":false}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('mail', 'orders', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1799427509972129, 0, '{"ignored":{"":false,"order.step":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('3e1dbebe741eaa9581f20aedc18347e0/failing', 2, '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('fdd6ddde1eed6456adb01e9ae7904da4/failing', 2, '{}');
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, 'a-1', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '1', X'7B226B6579223A2261222C226E223A317D', '', 1799427509888069, 0, 1799427509904911, 1799427509904910, 1799427509918159, 1, '', '', 1, 720, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'a-2', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '2', X'7B226B6579223A2261222C226E223A327D', '', 1799427509888069, 0, 1799427509904911, 1799427509904910, NULL, 1, '', '', 0, 720, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'f-1', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '1', X'7B226B6579223A2266222C226E223A317D', '', 1799427509888784, 1799427509899414, 1799427509899414, NULL, NULL, 1, 'permanent', 'message refused permanently', 0, 854, 2);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'f-2', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '2', X'7B226B6579223A2266222C226E223A327D', '', 1799427509888784, 0, NULL, NULL, NULL, 0, '', '', 0, 854, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, 'd-1', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '1', X'7B226B6579223A2264222C226E223A317D', '', 1799427509889157, 1799427509900022, 1799427509900022, 1799427509912508, NULL, 1, 'permanent', 'message refused permanently', 0, 246, 4);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, 'd-2', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '2', X'7B226B6579223A2264222C226E223A327D', '', 1799427509889158, 0, NULL, NULL, NULL, 0, '', '', 0, 246, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (7, 'h-1', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '1', X'7B226B6579223A2268222C226E223A317D', '', 1799427509889583, 1799427548680210, 1799427509900308, NULL, NULL, 1, 'transient', 'try later', 0, 198, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (8, 'h-2', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '2', X'7B226B6579223A2268222C226E223A327D', '', 1799427509889584, 0, NULL, NULL, NULL, 0, '', '', 0, 198, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (9, 'a-3', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '3', X'7B226B6579223A2261222C226E223A337D', '', 1799427509918783, 0, NULL, NULL, NULL, 0, '', '', 0, 720, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (10, 'p-1', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '1', X'7B226B6579223A2270222C226E223A317D', '', 1799427509918941, 0, NULL, NULL, NULL, 0, '', '', 0, 180, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (11, 'p-2', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '2', X'7B226B6579223A2270222C226E223A327D', '', 1799427509918942, 0, NULL, NULL, NULL, 0, '', '', 0, 180, 0);
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (0, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (1, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (2, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (3, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (4, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (5, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (6, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (7, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (8, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (9, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (10, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (11, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (12, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (13, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (14, '', 1, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (15, '', 1, 0, 10000000);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', 2);
DELETE FROM seambus_outbox_audit;
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES (1, 1799427509912663, 'ann', 'the order was a test', 'discard', '{"id":"d-1"}', 'd-1', 1);
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES (2, 1799427509918326, 'bob', 'the mail was lost', 'replay', '{"id":"a-1"}', '', 1);
DELETE FROM sqlite_sequence WHERE name = 'seambus_outbox_audit';
INSERT INTO sqlite_sequence VALUES ('seambus_outbox_audit', 2);
DELETE FROM seambus_outbox_scheduled;
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', 1576800000000000000, 1799427522890767);
DELETE FROM seambus_outbox_routes;
