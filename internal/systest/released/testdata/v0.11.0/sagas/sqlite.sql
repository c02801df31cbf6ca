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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1799427529375607);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1799427529386822);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1799427529389801);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1799427529393276);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1799427529394469);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1799427529394607);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1799427529394743);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1799427529399925);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1799427529400605);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1799427529401101);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1799427529401448);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1799427529407834);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1799427529408548);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1799427529408708);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1799427529408918);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1799427529409651);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1799427529409873);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1799427529410897);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1799427529413174);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 20, '0020_keys', 1799427529413300);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 21, '0021_searches', 1799427529414666);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1799427529306788);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1799427529314968);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1799427529348876);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1799427529353086);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1799427529357050);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1799427529361450);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1799427529361575);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1799427529361794);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1799427529363335);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 8, '0008_searches', 1799427529363531);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'checkout', 'carts', 'open-1', 'carts', 'open', 1799427529506184, 0, 0, 8369015461, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'checkout', 'carts', 'due-1', 'carts', 'due', 1799427529527309, 0, 0, 6481654048, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (3, 'checkout', 'carts', 'overdue-1', 'carts', 'overdue', 1799427529528432, 0, 0, 4399145595, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (4, 'checkout', 'carts', 'done-1', 'carts', 'done', 1799427529530483, 0, 0, 6643436251, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (5, 'checkout', 'payments', 'done-2', 'payments', 'done', 1799427530518741, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (6, 'checkout', 'payments', 'early-2', 'payments', 'early', 1799427530523092, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (7, 'checkout', 'carts', 'done-3', 'carts', 'done', 1799427531588668, 0, 0, 7193229877, NULL);
DELETE FROM seambus_versions;
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
DELETE FROM seambus_held;
DELETE FROM seambus_audit;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'carts', 1577404800000000000, 0, 1576800000000000000, 0, 0, 0, 1799427529544019, 0, '{"ignored":{"":false,"note":false},"broker":"sql","reading":{"reached":1799427532578565}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'checkout-deadlines', 1577404800000000000, 0, 1576800000000000000, 0, 0, 0, 1799427529543099, 0, '{"ignored":{"":false,"seambus.saga.deadline":false},"broker":"sql","reading":{"reached":1799427532577790}}', 1576800000000000000);
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'payments', 1577404800000000000, 0, 1576800000000000000, 0, 0, 0, 1799427529507019, 0, '{"ignored":{"":false,"note":false},"broker":"sql","encrypted":1799427530518893,"reading":{"reached":1799427532563709}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('1afd5596388254e15c261ce73f6ecc90/failing', 6, '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('336def3399de9d66df9c1c035dce3cc2/failing', 6, '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('6cbd7641967f8cfa00e3ad17a8894fba/failing', 6, '{}');
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('done', 'checkout', 'finished', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbpXJmXFe6sQguRIBBVCGEK78wQ7heng4dPO8KmiV7LPy+S94h9a/HCsFQKcXJZ66tJc4WWQbwvq8y2azjKhdTRo5pWvxknLRda2RXUDoDmTLfll7zXIM/WKxZnFhdAk4whwGRCut', '{"skipped":[{"topic":"carts","type":"note","eventId":"done-3","reason":"came after the end","at":"2027-01-08T16:58:51.588986772Z"}],"recorded":{"seed":"151-iGep7AiV46Xb0jGY"}}', 1799427529530522, 1799427531589012, 3376227531589012);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('due', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbmWTX+UmtAgFFoMoaTcbARoX0KALQcoAmi3xX2BF9GZ4q9zCzDGfihZNUJTkMl8KLixfpwQdegU96qMQSY/ihDTa5TNf4GlIA+mJedtyXuPq17EVZL09DkzzLW0=', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2f63d-1b37-7bc9-9312-912e37b3d576","cause":"due-1","correlation":"due-1"}},"recorded":{"seed":"SfJfv4uv4GVWeY8e5OmC"}}', 1799427529527461, 1799427529528146, 1799513929527461);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('early', 'checkout', 'waiting', 'null', '{"early":[{"topic":"payments","envelope":{"ID":"early-2","Source":"payments","Type":"note","Subject":"early","Time":"2027-01-08T16:58:50.469307875Z","ContentType":"application/vnd.seambus.encrypted","SchemaVersion":"","PartitionKey":"early","CorrelationID":"early-2","CausationID":"","Version":0,"HasVersion":false,"Metadata":{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2027-01-08T16:58:50.469307875Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"},"Data":"B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbjDmkinY4JNDEBxrnSeO7QUy96xRVv2iF0uET2hM6tKfunFOwOELoUH+TQ53V4O2YtJ7LcdW2npHguhw5PlM9xRzF02n9gsY/6fNpvnCtgxvEzKlSlAv4NY1pENuUCQrfAndlT5qdn/ftMwkFqqo0IYCcgRXvqKstw=="}}],"expiry":1576800000000000000}', 1799427530523216, 1799427530524935, 1799513930523217);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('open', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbn+NxEhX2PwdWAyf/qcGi9TTHjEDybVxNMgqlGmFpM7lbMJ1cNX3aE+zaY+FHXzXJtbSyprnPL9zX3TfWxfay7YFEL0lA/KlWoKU7JzaKsQBcVG9/FFzbp8g+hE=', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2f63d-1b22-7a33-943a-afba4b984303","cause":"open-1","correlation":"open-1"}},"recorded":{"seed":"KdOVZZ3GDbHlr7CxFqyg"}}', 1799427529506532, 1799427529526488, 1799513929506533);
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('overdue', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbl3wRLxTCVyqdch2j1lIkkLgKE3LrOuJ7Uj79JreGj2xUSzDpJZ2CzBEa5JmKwN/+3TPRAHwFDNDTwYF3axT8h9ZX8eaclY4G371ZojmYq0V9IlXFtur16eJv7E=', '{"deadlines":{"payment":{"at":"1999-01-02T03:04:05Z","token":"01a2f63d-1b38-7837-a704-e4727d85abbe","cause":"overdue-1","correlation":"overdue-1"}},"recorded":{"seed":"SB---8a_yBpXxO2ZbRJo"}}', 1799427529528477, 1799427529530058, 1799513929528477);
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, '7464bf63-f26b-8d28-b4dd-f057757a5a08', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'overdue', NULL, X'7B226964223A226F766572647565222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132663633642D316233382D373833372D613730342D653437323764383561626265222C226174223A22313939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"overdue-1","ce_correlationid":"overdue-1"}', 1799427529528585, 0, NULL, NULL, NULL, 0, '', '', 0, 266, 0);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, 'd7d395e5-3ee4-8ff3-9755-245f524bc20c', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'open', NULL, X'7B226964223A226F70656E222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132663633642D316232322D376133332D393433612D616662613462393834333033222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"open-1","ce_correlationid":"open-1"}', 1799427529506985, 420, 32472241445000000);
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (2, '846aa9c9-fe4a-8e7f-bd9c-3514396bddba', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'due', NULL, X'7B226964223A22647565222C226E616D65223A227061796D656E74222C22746F6B656E223A2230316132663633642D316233372D376263392D393331322D393132653337623364353736222C226174223A22323939392D30312D30325430333A30343A30355A227D', '{"ce_causationid":"due-1","ce_correlationid":"due-1"}', 1799427529527915, 992, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 0, 'open-1', 'open', '{"ce_correlationid":"open-1","ce_id":"open-1","ce_partitionkey":"open","ce_source":"carts","ce_specversion":"1.0","ce_subject":"open","ce_time":"2027-01-08T16:58:49.421030169Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226F70656E222C226E223A317D', 1799427529424253);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 1, 'due-1', 'due', '{"ce_correlationid":"due-1","ce_id":"due-1","ce_partitionkey":"due","ce_source":"carts","ce_specversion":"1.0","ce_subject":"due","ce_time":"2027-01-08T16:58:49.421071315Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22647565222C226E223A317D', 1799427529424254);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 0, 2, 'overdue-1', 'overdue', '{"ce_correlationid":"overdue-1","ce_id":"overdue-1","ce_partitionkey":"overdue","ce_source":"carts","ce_specversion":"1.0","ce_subject":"overdue","ce_time":"2027-01-08T16:58:49.421075664Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A226F766572647565222C226E223A317D', 1799427529424266);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 1, 0, 'done-1', 'done', '{"ce_correlationid":"done-1","ce_id":"done-1","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:58:49.42107919Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22646F6E65222C226E223A317D', 1799427529424267);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', 1, 1, 'done-3', 'done', '{"ce_correlationid":"done-3","ce_id":"done-3","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:58:51.531646804Z","ce_type":"note","content-type":"application/json"}', X'7B226B6579223A22646F6E65222C226E223A337D', 1799427531536809);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', 1, 0, 'done-2', 'done', '{"ce_correlationid":"done-2","ce_id":"done-2","ce_partitionkey":"done","ce_source":"payments","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:58:50.469360975Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E40AD1CDD12E2C904CEB7A6FDE4F0E72EDEAA26508705ADAF10A2A741360D64723B54CE568B039C1D97A13F0454A00A7E4C5B87DAEA3E679E933A8E18E444CF84F4FE3848C758538096618519868E2A2F82EFE1C0BE963E308171ACCCF0BD300F8A1B07E01CA46E452298ADCD2A86155BB6F8AE4D8D5A17', 1799427530473174);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', 2, 0, 'early-2', 'early', '{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2027-01-08T16:58:50.469307875Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E30E69229D8E09343101C6B9D278EED0532F7AC5156FDA2174B844F684CEAD29FBA714EC0E10BA141FE4D0E775783B662D27B2DC756DA7A4782E870E4F94CF71473174DA7F60B18FFA7CDA6F9C2B60C6F1332A54A502FE0D635A4436E50242B7C09DD953E6A767FDFB4CC2416AAA8D08602720457BEA2ACB7', 1799427530473175);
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
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('carts', 'checkout', 6, 1799427532568275, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('checkout-deadlines', 'checkout', 6, 1799427532569017, 1576800000000000);
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('payments', 'checkout', 6, 1799427532568642, 1576800000000000);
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
