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
CREATE TABLE seambus_log (
    topic         TEXT    NOT NULL,
    part          INTEGER NOT NULL,
    position      INTEGER NOT NULL,
    message_uuid  TEXT    NOT NULL,
    partition_key TEXT    NOT NULL,
    metadata      TEXT    NOT NULL,
    payload       BLOB    NOT NULL,
    published_at  INTEGER NOT NULL,
    PRIMARY KEY (topic, part, position)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_log_partitions (
    topic TEXT    NOT NULL,
    part  INTEGER NOT NULL,
    next  INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (topic, part)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_log_groups (
    topic   TEXT    NOT NULL,
    grp     TEXT    NOT NULL,
    changes INTEGER NOT NULL DEFAULT 0,
    seen_at INTEGER NOT NULL,
    PRIMARY KEY (topic, grp)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_log_positions (
    topic    TEXT    NOT NULL,
    grp      TEXT    NOT NULL,
    part     INTEGER NOT NULL,
    position INTEGER NOT NULL,
    owner    TEXT    NOT NULL DEFAULT '',
    token    INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (topic, grp, part)
) STRICT, WITHOUT ROWID;
CREATE TABLE seambus_log_members (
    topic      TEXT    NOT NULL,
    grp        TEXT    NOT NULL,
    member     TEXT    NOT NULL,
    expires_at INTEGER NOT NULL,
    PRIMARY KEY (topic, grp, member)
) STRICT, WITHOUT ROWID;
ALTER TABLE seambus_log_groups ADD COLUMN retention INTEGER;
CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at INTEGER NOT NULL, PRIMARY KEY (set_name, version));
DELETE FROM seambus_migrations;
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1798327147299363);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1798327147302918);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1798327147305154);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1798327147307641);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1798327147315780);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1798327147316006);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1798327147316177);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1798327147317225);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1798327147317408);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1798327147317751);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1798327147317915);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1798327147321104);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1798327147322128);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1798327147322370);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1798327147322663);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1798327147323727);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1798327147327996);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1798327147329426);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1798327147330761);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1798327147274529);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1798327147275000);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1798327147286468);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1798327147287335);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1798327147289362);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1798327147289777);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1798327147289907);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1798327147290203);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1798327147290386);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'checkout', 'carts', 'open-1', 'carts', 'open', 1798327147353531, 0, 0, 8369015461, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'checkout', 'carts', 'due-1', 'carts', 'due', 1798327147362905, 0, 0, 6481654048, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (3, 'checkout', 'carts', 'overdue-1', 'carts', 'overdue', 1798327147365346, 0, 0, 4399145595, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (4, 'checkout', 'carts', 'done-1', 'carts', 'done', 1798327147366006, 0, 0, 6643436251, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (5, 'checkout', 'payments', 'done-2', 'payments', 'done', 1798327148370452, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (6, 'checkout', 'payments', 'early-2', 'payments', 'early', 1798327148371392, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (7, 'checkout', 'carts', 'done-3', 'carts', 'done', 1798327149446124, 0, 0, 7193229877, NULL);
DELETE FROM seambus_versions;
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
DELETE FROM seambus_held;
DELETE FROM seambus_audit;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'carts', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798327147347015, 0, '{"ignored":{"":false,"note":false}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'checkout-deadlines', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798327147346872, 0, '{"ignored":{"":false,"seambus.saga.deadline":false}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'payments', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798327147347150, 0, '{"ignored":{"":false,"note":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('done', 'checkout', 'finished', '{"steps":["start","payment"]}', '{"skipped":[{"topic":"carts","type":"note","eventId":"done-3","reason":"came after the end","at":"2026-12-26T23:19:09.44658612Z"}],"recorded":{"seed":"sXEUEzLPWQ1-8cv6wQxG"}}', 1798327147366054, 1798327149446615, 3375127149446616);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('due', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2b4a6-9b63-719e-9df3-2f342a809ca3","cause":"due-1","correlation":"due-1"}},"recorded":{"seed":"lqHdtZYYFshG9f7xFu45"}}', 1798327147363011, 1798327147363305, 1798413547363011);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('early', 'checkout', 'waiting', 'null', '{"early":[{"topic":"payments","envelope":{"ID":"early-2","Source":"payments","Type":"note","Subject":"early","Time":"2026-12-26T23:19:08.359518934Z","ContentType":"application/vnd.seambus.encrypted","SchemaVersion":"","PartitionKey":"early","CorrelationID":"early-2","CausationID":"","Version":0,"HasVersion":false,"Metadata":{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-26T23:19:08.359518934Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"},"Data":"B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbtd5JqHASt8LFRl7/VxWqW78QCZwekSIJMw1YdjmGmAFwEYLTP7OBT1VQl98RrCnavqLRaeDQt5FIuW8fCKeF/mipi+RZZ9Rym4V780HGB62nyjR04m9I6nxmNOY6bXpto1xkxp6aEvaFZv9tEbR925Jkk4DD5bjyQ=="}}],"expiry":1576800000000000000}', 1798327148371509, 1798327148371575, 1798413548371509);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('open', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2b4a6-9b59-7c7a-88eb-fb5f16433214","cause":"open-1","correlation":"open-1"}},"recorded":{"seed":"q1LoI33P8r-88kw8Zl8F"}}', 1798327147353723, 1798327147354233, 1798413547353723);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('overdue', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"1999-01-02T03:04:05Z","token":"01a2b4a6-9b65-77c3-b948-bf0182ea6961","cause":"overdue-1","correlation":"overdue-1"}},"recorded":{"seed":"zG53Yi-yWqYPGGCcR6lJ"}}', 1798327147365423, 1798327147365742, 1798413547365424);
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, '01a2b4a6-9b65-77ed-8e2a-40379d8ab36a', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'overdue', NULL, X'7B226964223A226F766572647565222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132623461362D396236352D373763332D623934382D626630313832656136393631222C226174223A22313939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"overdue-1","ce_correlationid":"overdue-1"}', 1798327147365674, 0, NULL, NULL, NULL, 0, '', '', 0, 266, 0);
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (0, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (1, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (2, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (3, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (4, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (5, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (6, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (7, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (8, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (9, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (10, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (11, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (12, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (13, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (14, '', 0, 0, 0);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (15, '', 0, 0, 0);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', 0);
DELETE FROM seambus_outbox_audit;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, '01a2b4a6-9b59-7cbc-a5bc-9a5e7e4e9dd4', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'open', NULL, X'7B226964223A226F70656E222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132623461362D396235392D376337612D383865622D666235663136343333323134222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"open-1","ce_correlationid":"open-1"}', 1798327147353929, 420, 32472241445000000);
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (2, '01a2b4a6-9b63-71e6-8cc5-c6ca796c782b', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'due', NULL, X'7B226964223A22647565222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132623461362D396236332D373139652D396466332D326633343261383039636133222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"due-1","ce_correlationid":"due-1"}', 1798327147363170, 992, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 0, 'open-1', 'open', '{"ce_correlationid":"open-1","ce_id":"open-1","ce_partitionkey":"open","ce_source":"carts","ce_specversion":"1.0","ce_subject":"open","ce_time":"2026-12-26T23:19:07.333908565Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226F70656E222C226E223A317D', 1798327147335511);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 1, 'due-1', 'due', '{"ce_correlationid":"due-1","ce_id":"due-1","ce_partitionkey":"due","ce_source":"carts","ce_specversion":"1.0","ce_subject":"due","ce_time":"2026-12-26T23:19:07.333981191Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22647565222C226E223A317D', 1798327147335512);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 2, 'overdue-1', 'overdue', '{"ce_correlationid":"overdue-1","ce_id":"overdue-1","ce_partitionkey":"overdue","ce_source":"carts","ce_specversion":"1.0","ce_subject":"overdue","ce_time":"2026-12-26T23:19:07.333988214Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226F766572647565222C226E223A317D', 1798327147335513);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 1, 0, 'done-1', 'done', '{"ce_correlationid":"done-1","ce_id":"done-1","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-26T23:19:07.333993494Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22646F6E65222C226E223A317D', 1798327147335513);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 1, 1, 'done-3', 'done', '{"ce_correlationid":"done-3","ce_id":"done-3","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-26T23:19:09.388349893Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22646F6E65222C226E223A337D', 1798327149394108);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', 1, 0, 'done-2', 'done', '{"ce_correlationid":"done-2","ce_id":"done-2","ce_partitionkey":"done","ce_source":"payments","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-26T23:19:08.359600266Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6798ABE695453171E0E8E470A839E239505F43899443B483652CAD41EDB1E20768157EA44A9EFDB6F8B4B427A7A1E2392E2A4A773A2D1D7DAEB0D501CE19898D969FD58759211C73E60CF2D4652A172C5537E111822B53CB0F56CC1417F9441A5F2357071B3AEDC518C14BDED87A4B83102AF86FA9BD87', 1798327148360088);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', 2, 0, 'early-2', 'early', '{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-26T23:19:08.359518934Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6ED77926A1C04ADF0B15197BFD5C56A96EFC4026707A448824CC3561D8E61A6005C0460B4CFECE053D55425F7C46B0A76AFA8B45A78342DE4522E5BC7C229E17F9A2A62F91659F51CA6E15EFCD07181EB69F28D1D389BD23A9F198D398E9B5E9B68D71931A7A684BDA159BFDB446D1F76E49924E030F96E3C9', 1798327148360089);
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 0, 3);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 1, 2);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 2, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 3, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', 0, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', 1, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', 2, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', 3, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', 0, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', 1, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', 2, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', 3, 0);
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('carts', 'checkout', 6, 1798327150417962, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('checkout-deadlines', 'checkout', 6, 1798327150418839, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('payments', 'checkout', 6, 1798327150418363, 1576800000000000);
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', 0, 3, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', 1, 2, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', 2, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', 3, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', 0, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', 1, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', 2, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', 3, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', 0, 0, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', 1, 1, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', 2, 1, '', 3);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', 3, 0, '', 3);
DELETE FROM seambus_log_members;
