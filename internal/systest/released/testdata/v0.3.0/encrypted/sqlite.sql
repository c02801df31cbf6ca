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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1798270029513643);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1798270029513957);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1798270029514642);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 4, '0004_topics', 1798270029525852);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 5, '0005_causes', 1798270029526758);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 6, '0006_notes', 1798270029526825);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 7, '0007_pauses', 1798270029526879);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 8, '0008_backfills', 1798270029527266);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 9, '0009_groups', 1798270029527318);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 10, '0010_retentions', 1798270029527423);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 11, '0011_rates', 1798270029527469);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 12, '0012_stale', 1798270029528188);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 13, '0013_waiting', 1798270029528543);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 14, '0014_members', 1798270029528617);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 15, '0015_sagas', 1798270029533527);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 16, '0016_repairs', 1798270029534020);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 17, '0017_routes', 1798270029534119);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 1, '0001_init', 1798270029486511);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', 2, '0002_retention', 1798270029486711);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1798270029501435);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1798270029508761);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 3, '0003_breaking_topics', 1798270029509699);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 4, '0004_scheduled', 1798270029509841);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 5, '0005_audit', 1798270029509876);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 6, '0006_retentions', 1798270029509967);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 7, '0007_routes', 1798270029510014);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (1, 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', 1798270029595004, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (2, 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', 1798270029595476, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (3, 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', 1798270029599464, 1, 0);
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', 2);
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (1, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF83D589987707DE83A42A41E4A570846BC71036BF3B889BC14E68263FEF1D49C97F26CEDC64B5E96DF33F506F3B786637F084914133E41C13A93FE09097DC0F90923DF0ADE227A4C22E56D272553EAE466C493689D41341AC7DA0EA7BA618C944BFCA66DBAAD0280F77A7C581C1604D664A91B730EBEF3', 'dead', 1, 1, 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-26T07:27:09.595769244Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', 1798270029595655, 1798270029595782, 0, 1798270029595782, 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (2, 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E506CA285C237D89BC0CCE4A916AE51B90E339F59DF5403AFDC7F9B73518A5F58233460A943D48681ADCD2EDA932E19FC2F467CD2DBFB38581F3B2205AC224BE2993DEB9406C80E1BEAA2038C80C409D8FB1360967208D210862E65624D78CF05C82A9056B1022FC3472B88A60ECED10E395A08DC0C685388', 'stale', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798270029599642, 1, NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (4, 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEAFC7D11B3B1A2CEC01BCABEDC93DBAD1DE14469CB770E061F5DB78958D697E2A7322392D4CBCAB4D601AA902FE6E65D54D7C4E6F441933368DAB638F7F521FB65899FD23843AB3CAEF6A19EEB1714C977779069A04B6AB812A976BFF397EF966CA53E1053880A054C77B0278D078F2CDF12F6FB8D9338', 'held', 0, 0, '', '', '[]', 0, 1798270029611499, 0, NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES (5, 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFB7C9A0F225CC48593E47A7A68F5E8E976F0E41E5BB51B396E9844F119991CCBEB5EAB327FDA9DBF2317DB3A859953C485850D09A9C40E7C54C3B545960A9741F47045834B402E5B42C7807D6E7E8E4FF4971295896DB88010D8C35E35CC75EED54391F594A4455E980FD310C2EC2A3245264E357E4E13B36FD436', 'applying', 0, 0, '', 'version 1 came after version 2', '[]', 0, 1798270030604064, 1, NULL, '', '00000000000000000001', NULL);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', 0, 1798270030604093, 0, 0);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', 0, 1798270029595817, 1, 0);
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES (1, 1798270030613367, 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', 1576800000000000000, 0, 1576800000000000000, 0, 0, 0, 1798270029581930, 0, '{"ignored":{"":false,"note":false,"revision":false}}', 1576800000000000000);
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF83D589987707DE83A42A41E4A570846BC71036BF3B889BC14E68263FEF1D49C97F26CEDC64B5E96DF33F506F3B786637F084914133E41C13A93FE09097DC0F90923DF0ADE227A4C22E56D272553EAE466C493689D41341AC7DA0EA7BA618C944BFCA66DBAAD0280F77A7C581C1604D664A91B730EBEF3', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEAFC7D11B3B1A2CEC01BCABEDC93DBAD1DE14469CB770E061F5DB78958D697E2A7322392D4CBCAB4D601AA902FE6E65D54D7C4E6F441933368DAB638F7F521FB65899FD23843AB3CAEF6A19EEB1714C977779069A04B6AB812A976BFF397EF966CA53E1053880A054C77B0278D078F2CDF12F6FB8D9338', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 660, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EABC23C9B109C49233D1F9E0077592425E44A09EC313B6070FC612624A21A48752A68E0727E6336827392C415C600D71350583522943C9C21E2825D64842B3389232FA43F3A159E1C35CE20D7705E376798C86E0F5E5C1EDD14133B153D8B2B4FF6A4C1D59F665C3CD60A630F890A2FB00057228D6A15F920', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E506CA285C237D89BC0CCE4A916AE51B90E339F59DF5403AFDC7F9B73518A5F58233460A943D48681ADCD2EDA932E19FC2F467CD2DBFB38581F3B2205AC224BE2993DEB9406C80E1BEAA2038C80C409D8FB1360967208D210862E65624D78CF05C82A9056B1022FC3472B88A60ECED10E395A08DC0C685388', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 198, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF59A480E053E4F058EC1D19F4D753BE2558B778DA8E97D7A1F93F0A3885E0C3730AE15449FFEE1F276A68A0A7BCA6231E5E0292C2E6FC4EF350AC9FDA94B380E6FFECA42DF9C23CC517B1789EA7478DF33CD57644C8936A13C1D8F59703CBA9C3865DA98B09D4FD7B57DE863562B991FF0545ADA7FF56DC6C50355', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFB7C9A0F225CC48593E47A7A68F5E8E976F0E41E5BB51B396E9844F119991CCBEB5EAB327FDA9DBF2317DB3A859953C485850D09A9C40E7C54C3B545960A9741F47045834B402E5B42C7807D6E7E8E4FF4971295896DB88010D8C35E35CC75EED54391F594A4455E980FD310C2EC2A3245264E357E4E13B36FD436', '', 1798270029539608, 0, 1798270029563967, 1798270029563967, NULL, 1, '', '', 0, 153, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (7, 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E86EF8EA0E7182E751EE6AEBA0F39F03E4259BC6E8205624EFADE1DB2ED8A197561EFAB7A29E1AB22AE331C92E2E775753BDF2A910E9A61D2D5814B153B68AC01C98C41BEA09D5B6C77757288D389FF8AF93E0F4864E76453EE0CCB5ACC630D48AC1BBF23977FCDA315631FE8357B8A5B6E654681B7B11FE623', '', 1798270030617560, 0, 1798270030625563, 1798270030625563, NULL, 1, '', '', 0, 274, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (8, 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E9F62B10338440DCE2F49E5C63131A5CB7890AE7A010DB1992400739EA22010A122A1B705DB87A87776D60AE2F18A229B94FC2C4F0686590750FCC5DF58B3AAEAA3AFF14BB3ECE1FB0419649A324922DA616E7BC5593BB78ED7C86BDAD46551EF18042116B951E62DD5D81ED7D4BB5402AA1369D3CA0686F5847D', '', 1798270030640934, 0, NULL, NULL, NULL, 0, '', '', 0, 154, 0);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES (1, 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF30AFAF229F949E200D5F19F37AA9F98A41644A9FBCB7734285F3EAFF049DFC501DBB06143AAC156F2A94F6F08A770DA79828124C44D4E3F3E599B1F57232CA8588A91CBE689AB32BA8FEF53AAC9E2C7CDA2EB1884C0F8D82124D90E6B670A8012A830F8256E3539631BD1E475755C68D31BE8644A2970CE1DE2B8EE', '', 1798270030641083, 91, 32472241445000000);
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', 1576800000000000000, 1798270043618678);
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 0, 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF83D589987707DE83A42A41E4A570846BC71036BF3B889BC14E68263FEF1D49C97F26CEDC64B5E96DF33F506F3B786637F084914133E41C13A93FE09097DC0F90923DF0ADE227A4C22E56D272553EAE466C493689D41341AC7DA0EA7BA618C944BFCA66DBAAD0280F77A7C581C1604D664A91B730EBEF3', 1798270029558081);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 0, 1, 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEAFC7D11B3B1A2CEC01BCABEDC93DBAD1DE14469CB770E061F5DB78958D697E2A7322392D4CBCAB4D601AA902FE6E65D54D7C4E6F441933368DAB638F7F521FB65899FD23843AB3CAEF6A19EEB1714C977779069A04B6AB812A976BFF397EF966CA53E1053880A054C77B0278D078F2CDF12F6FB8D9338', 1798270029558082);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 1, 0, 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-26T07:27:10.61756Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E86EF8EA0E7182E751EE6AEBA0F39F03E4259BC6E8205624EFADE1DB2ED8A197561EFAB7A29E1AB22AE331C92E2E775753BDF2A910E9A61D2D5814B153B68AC01C98C41BEA09D5B6C77757288D389FF8AF93E0F4864E76453EE0CCB5ACC630D48AC1BBF23977FCDA315631FE8357B8A5B6E654681B7B11FE623', 1798270030620168);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 0, 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EABC23C9B109C49233D1F9E0077592425E44A09EC313B6070FC612624A21A48752A68E0727E6336827392C415C600D71350583522943C9C21E2825D64842B3389232FA43F3A159E1C35CE20D7705E376798C86E0F5E5C1EDD14133B153D8B2B4FF6A4C1D59F665C3CD60A630F890A2FB00057228D6A15F920', 1798270029558082);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 1, 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E506CA285C237D89BC0CCE4A916AE51B90E339F59DF5403AFDC7F9B73518A5F58233460A943D48681ADCD2EDA932E19FC2F467CD2DBFB38581F3B2205AC224BE2993DEB9406C80E1BEAA2038C80C409D8FB1360967208D210862E65624D78CF05C82A9056B1022FC3472B88A60ECED10E395A08DC0C685388', 1798270029558083);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 2, 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EF59A480E053E4F058EC1D19F4D753BE2558B778DA8E97D7A1F93F0A3885E0C3730AE15449FFEE1F276A68A0A7BCA6231E5E0292C2E6FC4EF350AC9FDA94B380E6FFECA42DF9C23CC517B1789EA7478DF33CD57644C8936A13C1D8F59703CBA9C3865DA98B09D4FD7B57DE863562B991FF0545ADA7FF56DC6C50355', 1798270029558083);
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', 2, 3, 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:09.539608Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', X'077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFB7C9A0F225CC48593E47A7A68F5E8E976F0E41E5BB51B396E9844F119991CCBEB5EAB327FDA9DBF2317DB3A859953C485850D09A9C40E7C54C3B545960A9741F47045834B402E5B42C7807D6E7E8E4FF4971295896DB88010D8C35E35CC75EED54391F594A4455E980FD310C2EC2A3245264E357E4E13B36FD436', 1798270029558084);
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 0, 2);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 1, 1);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 2, 4);
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', 3, 0);
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', 2, 1798270030603339, 1576800000000000);
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 0, 2, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 1, 0, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 2, 4, '', 1);
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', 3, 0, '', 1);
DELETE FROM seambus_log_members;
