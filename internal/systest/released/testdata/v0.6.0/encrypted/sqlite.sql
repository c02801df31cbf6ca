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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1798576004001799);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1798576004023587);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1798576004025067);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1798576004059289);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1798576004060867);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1798576004061070);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1798576004061228);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1798576004130594);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1798576004130763);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1798576004131049);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1798576004131201);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1798576004161446);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1798576004162607);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1798576004162826);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1798576004163069);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1798576004163963);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1798576004164155);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1798576004165020);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1798576004222657);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1798576003692871);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1798576003725534);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1798576003755843);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1798576003800152);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1798576003828749);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1798576003915071);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1798576003915551);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1798576003915962);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1798576003916196);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', 1798576004528377, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', 1798576004528749, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (3, 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', 1798576004679941, 1, 0, 0, NULL);
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', 2);
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (1, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E9227818F93017569432D24F06CBEC101CF4223EB6CC23155208485469BFB3784D5C943998630037A6589F6AD6F9F57DB406B7C914AD6DC0B620E48E5A972AAEC1375A8AAB9EF1A5481AC98A355072312D4B743E6D516CC301E8176EDDD0D73EB7BA0AAAAF42531C9C8E24E70AAE7A2796A9E6C219C30DD', 'dead', 1, 1, 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-29T20:26:44.489025962Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', 1798576004488462, 1798576004489047, 0, 1798576004489047, 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (2, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EA4E557B52D4DF6192BB995E8CCB2D3A04738240DD79A9D7A855F016CC78E688287A5ECAF3340D4A6CDF8DB8C5B381E185D12E1F6D0C6B11F2EDAB5897774B5416EEC24DEC62A49A5325710ECE2C81C251B84BFF53A7F5FF4283473D42E79DA17DE290E1DC67918685E9AB3517D9B72AF9DBF4727BB80AD', 'held', 0, 0, '', '', '[]', 0, 1798576004616150, 0, NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (3, 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E72ED4F0E54707ED076EEFBE3BB94A9A7863B3D8E6493F702C27A969D5D74DF5E679A7C91D841CA3471581CE30C3F95DD8A9FA6F1DD36D0C7C7F79EAFD9757067DDBAE355CF30E5964D1468C4B11DADC3AA002A99BC006C818CA40C08B1BE57CA76A86CB57D3D31F5B41B997C0B163D281C8A8ECC6662D15A', 'stale', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798576004680223, 1, NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (5, 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:26:44.26975Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF4A4259088956559ED004DF24074D9FF2C46DF74EA14F2D5138E301B57EB0DDFA86B1ACC5F7DF599D096AEF16322E820790E28FEB7733DC813DAF73F5B14E70FF10538325F8ABFDE7E54F1F4F91D0543D4132E13FBEB03134A68E62C3CD3C61EFA430851B2E2EC8E2153A2041365F023084A293E8A5AB3FCB00158', 'applying', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798576005384273, 1, NULL, '', '00000000000000000001', NULL);
DELETE FROM sqlite_sequence WHERE name = 'seambus_parked';
INSERT INTO sqlite_sequence VALUES ('seambus_parked', 5);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', 0, 1798576005383724, 0, 0);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', 0, 1798576004489102, 1, 0);
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES (1, 1798576005384828, 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
DELETE FROM sqlite_sequence WHERE name = 'seambus_audit';
INSERT INTO sqlite_sequence VALUES ('seambus_audit', 1);
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798576004370152, 0, '{"ignored":{"":false,"note":false,"revision":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E9227818F93017569432D24F06CBEC101CF4223EB6CC23155208485469BFB3784D5C943998630037A6589F6AD6F9F57DB406B7C914AD6DC0B620E48E5A972AAEC1375A8AAB9EF1A5481AC98A355072312D4B743E6D516CC301E8176EDDD0D73EB7BA0AAAAF42531C9C8E24E70AAE7A2796A9E6C219C30DD', '', 1798576004269749, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EA4E557B52D4DF6192BB995E8CCB2D3A04738240DD79A9D7A855F016CC78E688287A5ECAF3340D4A6CDF8DB8C5B381E185D12E1F6D0C6B11F2EDAB5897774B5416EEC24DEC62A49A5325710ECE2C81C251B84BFF53A7F5FF4283473D42E79DA17DE290E1DC67918685E9AB3517D9B72AF9DBF4727BB80AD', '', 1798576004269749, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFC6772CAC98FB5EC15DF4A0AE0EB8DBFF3B782489305C64F4119BF73F5AE6A781B4AE4CD7D30A07F3FA3618605515B08BC73548D107E2E3E49F6F24A969B3A68EC7CE4475AED93E9DB6154672DFDEB71D8EE269F9C207E7E597DE18621A17FADAD151A49AAED5055FE5540DA235EB8A9236C40D8CF79939E', '', 1798576004269749, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E72ED4F0E54707ED076EEFBE3BB94A9A7863B3D8E6493F702C27A969D5D74DF5E679A7C91D841CA3471581CE30C3F95DD8A9FA6F1DD36D0C7C7F79EAFD9757067DDBAE355CF30E5964D1468C4B11DADC3AA002A99BC006C818CA40C08B1BE57CA76A86CB57D3D31F5B41B997C0B163D281C8A8ECC6662D15A', '', 1798576004269749, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEB27E759B0877C0589C56B3211C608C6A67916E3C0D4BA2F065786A37D4F13C8273E5BAD469A6909A9A30BAF2977B7341039783996D6FDB4156121D157884BD4BC9BB45F6404105A81D4C20698313959F4F14AB9C06FF69FB82F75205C6F5365D4C1E0DFFF77A678A603598FC4501FF5E0363D8BD64BB76BF5C781', '', 1798576004269750, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF4A4259088956559ED004DF24074D9FF2C46DF74EA14F2D5138E301B57EB0DDFA86B1ACC5F7DF599D096AEF16322E820790E28FEB7733DC813DAF73F5B14E70FF10538325F8ABFDE7E54F1F4F91D0543D4132E13FBEB03134A68E62C3CD3C61EFA430851B2E2EC8E2153A2041365F023084A293E8A5AB3FCB00158', '', 1798576004269750, 0, 1798576004332544, 1798576004332543, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (7, 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EA10BC0447000D199136D035AE06F6DC945FFB7B67451D3DD5AD1C25DE09BB2F4D3BD0D45479F20CF33CDE03A8E72CCC0BA809A6B098BB4D86774CF1B867CF98C2AD7C961C6C97A6EE6C305C27626D9B47DAF4832233448B6514D2A984D4561EE9F20F278A4C5AA289B0456D49BAFCBF20A3BA7D6372F208236', '', 1798576005431112, 0, 1798576005487967, 1798576005487966, NULL, 1, '', '', 0, 274, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (8, 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E8D1BC2695FFC9311E6C51F822F61F9AB161DA04F63930F610F3A76689B07229B9FAC886B4F0180783655B9CF0AEC0C5A9D4BAD3B199AF5FB30F3E534FD3777F1A94D34E81A6EFADCA9612CF3074CD5E9C9234CA2418620616171FE3DDCB83EF1157B74213D4E2C4D299126728A674EE16FA835FE878823D80E1B', '', 1798576005499491, 0, NULL, NULL, NULL, 0, '', '', 0, 154, 0);
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (0, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (1, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (2, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (3, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (4, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (5, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (6, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (7, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (8, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (9, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (10, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (11, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (12, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (13, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (14, '', 2, 0, 10000000);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at, ttl) VALUES (15, '', 2, 0, 10000000);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', 0);
DELETE FROM seambus_outbox_audit;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE5975A86654BBE32191ED304BB75DE9F69DD372925007DBCA592FE07740AD6A2DF140574966200E406A55B6F1849DA9E7B79CAC45C0ABA316905826A94AAE96CF83A57E22231D426F2C9DDD50C431AD192841C6CE7D7A23CC86C52073B3E9E0993500DBDBC14EBF7E6170A869CD6B69020472702208519C8974415F9', '', 1798576005499987, 91, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', 1576800000000000000, 1798576018453844);
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 0, 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E9227818F93017569432D24F06CBEC101CF4223EB6CC23155208485469BFB3784D5C943998630037A6589F6AD6F9F57DB406B7C914AD6DC0B620E48E5A972AAEC1375A8AAB9EF1A5481AC98A355072312D4B743E6D516CC301E8176EDDD0D73EB7BA0AAAAF42531C9C8E24E70AAE7A2796A9E6C219C30DD', 1798576004284412);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 1, 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EA4E557B52D4DF6192BB995E8CCB2D3A04738240DD79A9D7A855F016CC78E688287A5ECAF3340D4A6CDF8DB8C5B381E185D12E1F6D0C6B11F2EDAB5897774B5416EEC24DEC62A49A5325710ECE2C81C251B84BFF53A7F5FF4283473D42E79DA17DE290E1DC67918685E9AB3517D9B72AF9DBF4727BB80AD', 1798576004284413);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 1, 0, 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-29T20:26:45.431112Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EA10BC0447000D199136D035AE06F6DC945FFB7B67451D3DD5AD1C25DE09BB2F4D3BD0D45479F20CF33CDE03A8E72CCC0BA809A6B098BB4D86774CF1B867CF98C2AD7C961C6C97A6EE6C305C27626D9B47DAF4832233448B6514D2A984D4561EE9F20F278A4C5AA289B0456D49BAFCBF20A3BA7D6372F208236', 1798576005466872);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 0, 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFC6772CAC98FB5EC15DF4A0AE0EB8DBFF3B782489305C64F4119BF73F5AE6A781B4AE4CD7D30A07F3FA3618605515B08BC73548D107E2E3E49F6F24A969B3A68EC7CE4475AED93E9DB6154672DFDEB71D8EE269F9C207E7E597DE18621A17FADAD151A49AAED5055FE5540DA235EB8A9236C40D8CF79939E', 1798576004284413);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 1, 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:26:44.269749Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E72ED4F0E54707ED076EEFBE3BB94A9A7863B3D8E6493F702C27A969D5D74DF5E679A7C91D841CA3471581CE30C3F95DD8A9FA6F1DD36D0C7C7F79EAFD9757067DDBAE355CF30E5964D1468C4B11DADC3AA002A99BC006C818CA40C08B1BE57CA76A86CB57D3D31F5B41B997C0B163D281C8A8ECC6662D15A', 1798576004284414);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 2, 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:26:44.26975Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEB27E759B0877C0589C56B3211C608C6A67916E3C0D4BA2F065786A37D4F13C8273E5BAD469A6909A9A30BAF2977B7341039783996D6FDB4156121D157884BD4BC9BB45F6404105A81D4C20698313959F4F14AB9C06FF69FB82F75205C6F5365D4C1E0DFFF77A678A603598FC4501FF5E0363D8BD64BB76BF5C781', 1798576004284415);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 3, 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:26:44.26975Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF4A4259088956559ED004DF24074D9FF2C46DF74EA14F2D5138E301B57EB0DDFA86B1ACC5F7DF599D096AEF16322E820790E28FEB7733DC813DAF73F5B14E70FF10538325F8ABFDE7E54F1F4F91D0543D4132E13FBEB03134A68E62C3CD3C61EFA430851B2E2EC8E2153A2041365F023084A293E8A5AB3FCB00158', 1798576004284415);
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 0, 2);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 1, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 2, 4);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 3, 0);
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', 2, 1798576005382554, 1576800000000000);
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 0, 2, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 1, 0, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 2, 4, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 3, 0, '', 1);
DELETE FROM seambus_log_members;
