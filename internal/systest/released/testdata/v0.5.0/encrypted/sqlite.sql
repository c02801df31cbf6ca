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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1798441213986691);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1798441213987134);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1798441213988025);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1798441213989223);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1798441213990181);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1798441213990319);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1798441213990413);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1798441213990917);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1798441213991003);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1798441213991163);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1798441213991246);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1798441213996333);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1798441213996898);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1798441213997017);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1798441213997165);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1798441213997664);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1798441213997765);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 18, '0018_checksums', 1798441213998268);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 19, '0019_routers', 1798441213998837);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1798441213978336);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1798441213978654);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1798441213983374);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1798441213983792);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1798441213984722);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1798441213984925);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1798441213984993);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1798441213985129);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1798441213985208);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (1, 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', 1798441214025018, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (2, 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', 1798441214025179, 0, 0, 0, NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES (4, 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', 1798441214026470, 1, 0, 0, NULL);
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', 2);
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (1, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E13BC29A395163E60DFBA8384C3416E91F6682AB1C811D4C8CF8F6F8DB063AB23F25431C74D01207D63C8044B63C6117F4470C0FE63764727BB2A04601E38045354F330B4D98866DD3D971D8D1D9C9C79E57B22759090251EFE021AFEE9A5B17C53FC05A7F3771C511C169705451EC22468867FAC08987A', 'dead', 1, 1, 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-28T07:00:14.024226533Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', 1798441214023872, 1798441214024240, 0, 1798441214024240, 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (2, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1767B4532F70357719D65DE6793945C28920129A70AAE1DF45B969143134CE3BE53B302C52CDE55E1741AF140A48F85CCED4B1FA88DDCCDA1D32EDB64860CEB38EF6F6F8C2C039685BC65D96454797A2138B7F481D1F9F9028A6F35FCE551774B9B80B4676B3A50ABEF6AE7F649E0FC6E6C312FB77C471', 'held', 0, 0, '', '', '[]', 0, 1798441214025433, 0, NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (4, 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1E0FF53546DA47791417DF152B1055825C00071AB8782A619843F4A05815C9C376B076D52C6F29B595FF2A492E71465050BC56CE7DEF0F57B8C001799D641069AC038601425689D27858A16882A2DE7F25A23A267310A7FACDE9D2CB4A50073346AA262BE4CA9DD24E76B7FA9A6BF09A3AFEE4E4E7FECA8E', 'stale', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798441214026705, 1, NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (5, 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E554A5B492040885F1E157A93DEEF74912E30DCB2933886F1B52616D69B0B5F48C73E1EE751D44663F683B3B47D32FB7761A3BDEFDD69369AE4CF4105FA123CB53FD19B8CD6A3ABD548C286E23A2CA7CB0A69911A425A42FB85106EB804F504F3A55D35C640D9A3B584484AA7A9D07DDBBA3EA0E5EDA8656C8F3395', 'applying', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798441215043394, 1, NULL, '', '00000000000000000001', NULL);
DELETE FROM sqlite_sequence WHERE name = 'seambus_parked';
INSERT INTO sqlite_sequence VALUES ('seambus_parked', 5);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', 0, 1798441215043140, 0, 0);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', 0, 1798441214024272, 1, 0);
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES (1, 1798441215043609, 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
DELETE FROM sqlite_sequence WHERE name = 'seambus_audit';
INSERT INTO sqlite_sequence VALUES ('seambus_audit', 1);
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798441214021928, 0, '{"ignored":{"":false,"note":false,"revision":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E13BC29A395163E60DFBA8384C3416E91F6682AB1C811D4C8CF8F6F8DB063AB23F25431C74D01207D63C8044B63C6117F4470C0FE63764727BB2A04601E38045354F330B4D98866DD3D971D8D1D9C9C79E57B22759090251EFE021AFEE9A5B17C53FC05A7F3771C511C169705451EC22468867FAC08987A', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1767B4532F70357719D65DE6793945C28920129A70AAE1DF45B969143134CE3BE53B302C52CDE55E1741AF140A48F85CCED4B1FA88DDCCDA1D32EDB64860CEB38EF6F6F8C2C039685BC65D96454797A2138B7F481D1F9F9028A6F35FCE551774B9B80B4676B3A50ABEF6AE7F649E0FC6E6C312FB77C471', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFDD8FFABFE4A9DB075CE45BC35AF94E6B242961C1CE9E21E4EFE1239876BF4E1B1FE42F8F6908AA277498E2132BECE5E71B950421597CDA8171113E7C201C71E9B66E8CE900817C33A91926759142653DBEFAFE6EA421411271BA6D108BDE72775DAEFAB548A367058722E8FFA74D35CD6AD65AC8C346E2C', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1E0FF53546DA47791417DF152B1055825C00071AB8782A619843F4A05815C9C376B076D52C6F29B595FF2A492E71465050BC56CE7DEF0F57B8C001799D641069AC038601425689D27858A16882A2DE7F25A23A267310A7FACDE9D2CB4A50073346AA262BE4CA9DD24E76B7FA9A6BF09A3AFEE4E4E7FECA8E', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6ECFA6A8019955933D05B3AEE631E78C7BCD6E8B34FABB3998D21AC896D957B7392094C647112BFE6EB4BB6D04133167F1A19F705132DBFC6002E4A4337166E800D0570ADB3A66F14A66502E679D2B93B57A99EFE5BB734E4C6FF166AF165D8488E4B201D8F6335CA0B4EB719BE278CB7DB1B8ADF1EC1D6872C369A7', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E554A5B492040885F1E157A93DEEF74912E30DCB2933886F1B52616D69B0B5F48C73E1EE751D44663F683B3B47D32FB7761A3BDEFDD69369AE4CF4105FA123CB53FD19B8CD6A3ABD548C286E23A2CA7CB0A69911A425A42FB85106EB804F504F3A55D35C640D9A3B584484AA7A9D07DDBBA3EA0E5EDA8656C8F3395', '', 1798441213999766, 0, 1798441214007686, 1798441214007685, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (7, 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EB958F1AD9081D3EAA1D37065A26204F0A0CD485E6821A80F7EE004495E7D9BED0B30FBF85D318287FE431033CC8BF4F413430B20B7C23919EA0161702D8768A9EBFABDF75E9A25E70628DCCEB62A2514FE971C91E4D2F7B86176FEDE35CD09A3158326FFD5158D00CB6D1EB2088B2256B7C2D51204900A29DC', '', 1798441215044080, 0, 1798441215050581, 1798441215050581, NULL, 1, '', '', 0, 274, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (8, 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E534DB9860E6F4887C5AF06C0837B60F0577F737CBC9AF978B1BDDECCD69E50C4A1C82207F54B95FF5494E2A1E0A6F8B1450D185B654CA6A07B8C20EAEA7BF4A4AD674EF2D268DBDDA91E581337D49AB5117B3648E14D8093C9F458BAE80AA29C4A51139024B03F145EE0B0E75A3BB764725A375834F38CCF5FC6', '', 1798441215065636, 0, NULL, NULL, NULL, 0, '', '', 0, 154, 0);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE933A4E362AED62DC0922B0EA7C022E004ABC45FD6BA622C19332ABCB8C2BA13EB54755D437B5EA56AABD9F2C1C7EDAC95EF4A9CBDD73E04B89A3D9EE143D79397E6512B909F94D5C86517CA1A5FD9DFDF18813EB01088AE5A46557A7B2D5E667BDD91390C2AFE15309DC1D322BBDA55F46B69D7D4F4A4F81269920A', '', 1798441215065748, 91, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', 1576800000000000000, 1798441228044699);
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 0, 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E13BC29A395163E60DFBA8384C3416E91F6682AB1C811D4C8CF8F6F8DB063AB23F25431C74D01207D63C8044B63C6117F4470C0FE63764727BB2A04601E38045354F330B4D98866DD3D971D8D1D9C9C79E57B22759090251EFE021AFEE9A5B17C53FC05A7F3771C511C169705451EC22468867FAC08987A', 1798441214002398);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 1, 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1767B4532F70357719D65DE6793945C28920129A70AAE1DF45B969143134CE3BE53B302C52CDE55E1741AF140A48F85CCED4B1FA88DDCCDA1D32EDB64860CEB38EF6F6F8C2C039685BC65D96454797A2138B7F481D1F9F9028A6F35FCE551774B9B80B4676B3A50ABEF6AE7F649E0FC6E6C312FB77C471', 1798441214002399);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 1, 0, 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-28T07:00:15.04408Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EB958F1AD9081D3EAA1D37065A26204F0A0CD485E6821A80F7EE004495E7D9BED0B30FBF85D318287FE431033CC8BF4F413430B20B7C23919EA0161702D8768A9EBFABDF75E9A25E70628DCCEB62A2514FE971C91E4D2F7B86176FEDE35CD09A3158326FFD5158D00CB6D1EB2088B2256B7C2D51204900A29DC', 1798441215045307);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 0, 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFDD8FFABFE4A9DB075CE45BC35AF94E6B242961C1CE9E21E4EFE1239876BF4E1B1FE42F8F6908AA277498E2132BECE5E71B950421597CDA8171113E7C201C71E9B66E8CE900817C33A91926759142653DBEFAFE6EA421411271BA6D108BDE72775DAEFAB548A367058722E8FFA74D35CD6AD65AC8C346E2C', 1798441214002399);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 1, 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E1E0FF53546DA47791417DF152B1055825C00071AB8782A619843F4A05815C9C376B076D52C6F29B595FF2A492E71465050BC56CE7DEF0F57B8C001799D641069AC038601425689D27858A16882A2DE7F25A23A267310A7FACDE9D2CB4A50073346AA262BE4CA9DD24E76B7FA9A6BF09A3AFEE4E4E7FECA8E', 1798441214002400);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 2, 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6ECFA6A8019955933D05B3AEE631E78C7BCD6E8B34FABB3998D21AC896D957B7392094C647112BFE6EB4BB6D04133167F1A19F705132DBFC6002E4A4337166E800D0570ADB3A66F14A66502E679D2B93B57A99EFE5BB734E4C6FF166AF165D8488E4B201D8F6335CA0B4EB719BE278CB7DB1B8ADF1EC1D6872C369A7', 1798441214002400);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 3, 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:13.999766Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E554A5B492040885F1E157A93DEEF74912E30DCB2933886F1B52616D69B0B5F48C73E1EE751D44663F683B3B47D32FB7761A3BDEFDD69369AE4CF4105FA123CB53FD19B8CD6A3ABD548C286E23A2CA7CB0A69911A425A42FB85106EB804F504F3A55D35C640D9A3B584484AA7A9D07DDBBA3EA0E5EDA8656C8F3395', 1798441214002400);
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 0, 2);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 1, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 2, 4);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 3, 0);
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', 2, 1798441215042584, 1576800000000000);
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 0, 2, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 1, 0, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 2, 4, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 3, 0, '', 1);
DELETE FROM seambus_log_members;
