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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1798576197537659);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1798576197539362);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1798576197591384);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1798576197672206);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1798576197731062);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1798576197731315);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1798576197731512);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1798576197732390);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1798576197790706);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1798576197791467);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1798576197791807);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1798576197830764);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1798576197898632);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1798576197898887);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1798576197899135);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1798576197900070);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1798576197900263);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1798576197901116);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1798576198025729);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1798576197217237);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1798576197248591);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1798576197271668);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1798576197273115);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1798576197364158);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1798576197364526);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1798576197364648);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1798576197364880);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1798576197365020);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'reminder', 'carts', 'once-1', 'carts', 'once', 1798576198503404, 0, 0, 6167360279, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'reminder', 'carts', 'twice-1', 'carts', 'twice', 1798576198504880, 0, 0, 8244512993, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (3, 'reminder', 'plain', 'twice-2', 'plain', 'twice', 1798576199618289, 0, 0, 8045650040, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (4, 'reminder', 'plain', 'early-2', 'plain', 'early', 1798576199636369, 0, 0, 5125477398, NULL);
DELETE FROM seambus_versions;
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
DELETE FROM seambus_held;
DELETE FROM seambus_audit;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('reminder', 'carts', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798576198479464, 0, '{"ignored":{"":false,"note":false}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('reminder', 'plain', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798576198479826, 0, '{"ignored":{"":false,"note":false,"revision":true},"sure":{"revision":1798576200625019}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('reminder', 'reminder-deadlines', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798576198479691, 0, '{"ignored":{"":false,"seambus.saga.deadline":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('early', 'reminder', 'waiting', 'null', '{"early":[{"topic":"plain","envelope":{"ID":"early-2","Source":"plain","Type":"note","Subject":"early","Time":"2026-12-29T20:29:59.559993391Z","ContentType":"application/json","SchemaVersion":"","PartitionKey":"early","CorrelationID":"early-2","CausationID":"","Version":0,"HasVersion":false,"Metadata":{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"plain","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-29T20:29:59.559993391Z","ce_type":"note","content-type":"application/json"},"Data":"eyJrZXkiOiJlYXJseSIsIm4iOjJ9"}}],"expiry":1576800000000000000}', 1798576199636570, 1798576199636655, 1798662599636570);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('once', 'reminder', 'open', '{"steps":["mail"]}', '{"deadlines":{"give-up":{"at":"2999-01-02T03:04:05Z","token":"01a2c37e-d367-7a60-9ee4-dd08380466d9","cause":"once-1","correlation":"once-1"}},"recorded":{"seed":"hnlUSb4NzawBUIwZXP0a","counts":{"IBEBQrsC":1,"lMMIWhOU":1}}}', 1798576198503594, 1798576198504462, 1798662598503594);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('twice', 'reminder', 'open', '{"steps":["mail","mail"]}', '{"deadlines":{"give-up":{"at":"2999-01-02T03:04:05Z","token":"01a2c37e-d369-7048-ba56-b90e3b71b980","cause":"twice-1","correlation":"twice-1"}},"recorded":{"seed":"Hu5DyEWFGIMCFJiQzbt9","counts":{"GEhImSia":2,"H5BIrQOq":2}}}', 1798576198504943, 1798576199618935, 1798662598504943);
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, '0439ab55-9743-8def-b2a7-b2c28bc6d640', 'mails', 'mails', 'mail', '', 'application/json', 'once', NULL, X'7B22746F223A226F6E6365227D', '{"ce_causationid":"once-1","ce_correlationid":"once-1"}', 1798576198504006, 0, NULL, NULL, NULL, 0, '', '', 0, 1016, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'b1b47a6b-423e-8266-8082-e3af1d08e3eb', 'secret-mails', 'secret-mails', 'mail', '', 'application/vnd.seambus.encrypted', 'once', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0725F6AEDF8E9230AE74FE754AE912DDC623B83C8C989E48817D76C9900CA169DE4CB650D6AAC57072A3E99EC9FA07212937AF797E981D7DB0A6BCA53A25C4A45F4C5889F8B9B1A7590829E030D9993FF93FBF5ED3', '{"ce_causationid":"once-1","ce_correlationid":"once-1"}', 1798576198504206, 0, NULL, NULL, NULL, 0, '', '', 0, 1016, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'e4430af1-e5d3-80e0-8ea9-ed1b7c1e21a5', 'mails', 'mails', 'mail', '', 'application/json', 'twice', NULL, X'7B22746F223A227477696365227D', '{"ce_causationid":"twice-1","ce_correlationid":"twice-1"}', 1798576198505055, 0, NULL, NULL, NULL, 0, '', '', 0, 820, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'a47116cd-1e99-8fe1-8bef-d38279731493', 'secret-mails', 'secret-mails', 'mail', '', 'application/vnd.seambus.encrypted', 'twice', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E42DC1EC86E3F9F64864C3A29A35907E1D46AF213DD9BFA8BCB228E371D2182C3A0E81E26F2B2635ECA9924586455D5935826B1E143597B4255AE10751FF43D3C260A6F5B96F98631C32D64DF0684570B8EF0022A4FA6', '{"ce_causationid":"twice-1","ce_correlationid":"twice-1"}', 1798576198505130, 0, NULL, NULL, NULL, 0, '', '', 0, 820, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, '18a1bf79-9060-8d23-b1a7-f2556d65cf28', 'mails', 'mails', 'mail', '', 'application/json', 'twice', NULL, X'7B22746F223A227477696365227D', '{"ce_causationid":"twice-2","ce_correlationid":"twice-2"}', 1798576199618769, 0, NULL, NULL, NULL, 0, '', '', 0, 820, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, '5885e93d-95a2-80b3-86bc-ff9c8e509c03', 'secret-mails', 'secret-mails', 'mail', '', 'application/vnd.seambus.encrypted', 'twice', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2A38FDA99C4E075BBD4E42584B1B6C7CC29C033DEB01EFF7AC21F69A67BC0164A634203F62502FA431DDE1DA84B67DDEBDEF8005108152BDC475F4E0236DFEC1105ADF321B7D9A98E0126095C0569FF664D58FCF8D3A', '{"ce_causationid":"twice-2","ce_correlationid":"twice-2"}', 1798576199618871, 0, NULL, NULL, NULL, 0, '', '', 0, 820, 0);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, 'df7a7313-80ee-8f21-83bb-f5c2bcf472fb', 'reminder-deadlines', 'reminder-deadlines', 'seambus.saga.deadline', '', 'application/json', 'once', NULL, X'7B226964223A226F6E6365222C226E616D65223A22676976652D7570222C22746F6B656E223A2230316132633337652D643336372D376136302D396565342D646430383338303436366439222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"once-1","ce_correlationid":"once-1"}', 1798576198504321, 1016, 32472241445000000);
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (2, 'c0fe26ae-b64d-859c-b8c8-72a130ac9a5c', 'reminder-deadlines', 'reminder-deadlines', 'seambus.saga.deadline', '', 'application/json', 'twice', NULL, X'7B226964223A227477696365222C226E616D65223A22676976652D7570222C22746F6B656E223A2230316132633337652D643336392D373034382D626135362D623930653362373162393830222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"twice-1","ce_correlationid":"twice-1"}', 1798576198597413, 820, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 0, 'twice-1', 'twice', '{"ce_correlationid":"twice-1","ce_id":"twice-1","ce_partitionkey":"twice","ce_source":"carts","ce_specversion":"1.0","ce_subject":"twice","ce_time":"2026-12-29T20:29:58.028060906Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A227477696365222C226E223A317D', 1798576198145212);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 2, 0, 'once-1', 'once', '{"ce_correlationid":"once-1","ce_id":"once-1","ce_partitionkey":"once","ce_source":"carts","ce_specversion":"1.0","ce_subject":"once","ce_time":"2026-12-29T20:29:58.028019003Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226F6E6365222C226E223A317D', 1798576198145214);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('plain', 0, 0, 'twice-2', 'twice', '{"ce_correlationid":"twice-2","ce_id":"twice-2","ce_partitionkey":"twice","ce_source":"plain","ce_specversion":"1.0","ce_subject":"twice","ce_time":"2026-12-29T20:29:59.559958842Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A227477696365222C226E223A327D', 1798576199560512);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('plain', 2, 0, 'early-2', 'early', '{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"plain","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-29T20:29:59.559993391Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226561726C79222C226E223A327D', 1798576199560513);
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 0, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 1, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 2, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', 3, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('plain', 0, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('plain', 1, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('plain', 2, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('plain', 3, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('reminder-deadlines', 0, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('reminder-deadlines', 1, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('reminder-deadlines', 2, 0);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('reminder-deadlines', 3, 0);
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('carts', 'reminder', 4, 1798576200643045, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('plain', 'reminder', 4, 1798576200635054, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('reminder-deadlines', 'reminder', 4, 1798576200635302, 1576800000000000);
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'reminder', 0, 1, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'reminder', 1, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'reminder', 2, 1, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'reminder', 3, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('plain', 'reminder', 0, 1, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('plain', 'reminder', 1, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('plain', 'reminder', 2, 1, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('plain', 'reminder', 3, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('reminder-deadlines', 'reminder', 0, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('reminder-deadlines', 'reminder', 1, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('reminder-deadlines', 'reminder', 2, 0, '', 2);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('reminder-deadlines', 'reminder', 3, 0, '', 2);
DELETE FROM seambus_log_members;
