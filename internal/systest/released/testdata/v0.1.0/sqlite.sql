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
CREATE TABLE seambus_migrations (set_name TEXT NOT NULL, version INTEGER NOT NULL, name TEXT NOT NULL,
	applied_at INTEGER NOT NULL, PRIMARY KEY (set_name, version)) WITHOUT ROWID;
DELETE FROM seambus_migrations;
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 1, '0001_init', 1797852496041150);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 2, '0002_lists', 1797852496042155);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', 3, '0003_order', 1797852496043336);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 1, '0001_init', 1797852496006697);
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', 2, '0002_lease_length', 1797852496007505);
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (1, 'billing', 'orders', 'x-1', 'orders', 'x', 1797852496065044, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (2, 'mail', 'orders', 'x-1', 'orders', 'x', 1797852496066507, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (3, 'mail', 'orders', 'l-1', 'orders', 'l', 1797852496067331, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (4, 'mail', 'orders', 'x-2', 'orders', 'x', 1797852496069864, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (5, 'mail', 'orders', 'l-2', 'orders', 'l', 1797852496070060, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (6, 'mail', 'orders', 'm-2', 'orders', 'm', 1797852496070217, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (7, 'mail', 'orders', 'x-3', 'orders', 'x', 1797852496072751, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (8, 'billing', 'orders', 'm-1', 'orders', 'm', 1797852496072973, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (9, 'billing', 'orders', 'u-1', 'orders', 'u', 1797852496073069, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (10, 'billing', 'orders', 'g-1', 'orders', 'g', 1797852496073164, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (11, 'mail', 'orders', 'x-4', 'orders', 'x', 1797852496073822, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (12, 'billing', 'orders', 'm-2', 'orders', 'm', 1797852496074694, 0, 0);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES (13, 'mail', 'orders', 'g-1', 'orders', 'g', 1797852496089246, 1, 4);
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'g', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'm', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'u', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'x', 1);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'l', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'm', 2);
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'x', 4);
DELETE FROM seambus_attempts;
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders', 'l-1', 1, '[{"attempt":1,"time":"2026-12-21T11:28:16.065600724Z","node":"host/1","class":"transient","reason":"the bank is closed"}]', 1797852496065304, 1797852496065304);
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders', 't-1', 2, '[{"attempt":1,"time":"2026-12-21T11:28:16.089614883Z","class":"transient","reason":"timeout of the bank"}]', 1797852496089487, 1797852496089779);
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (1, 'billing', 'orders', 'l', 'orders', 'l-1', 'order.step', '', 'l-1', '{"ce_correlationid":"l-1","ce_id":"l-1","ce_partitionkey":"l","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2026-12-21T11:28:16.064278761Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226C222C226E223A317D', 'ready', 0, 0, '', '', '[]', 0, 1797852496065813, 0, NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (2, 'mail', 'orders', 'm', 'orders', 'm-1', 'order.step', 'orders/mail', 'm-1', '{"ce_correlationid":"m-1","ce_id":"m-1","ce_partitionkey":"m","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"m","ce_time":"2026-12-21T11:28:16.064299561Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226D222C226E223A317D', 'dead', 0, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:16.067607455Z","node":"host/1","class":"permanent","reason":"no address"}]', 1797852496067490, 1797852496067642, 0, 1797852496067642);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (3, 'mail', 'orders', 'u', 'orders', 'u-1', 'order.step', 'orders/mail', 'u-1', '{"ce_correlationid":"u-1","ce_id":"u-1","ce_partitionkey":"u","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"u","ce_time":"2026-12-21T11:28:16.064309611Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2275222C226E223A317D', 'dead', 0, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:16.068330795Z","node":"host/1","class":"permanent","reason":"no address"}]', 1797852496068179, 1797852496068344, 0, 1797852496068344);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (4, 'mail', 'orders', 'g', 'orders', 'g-1', 'order.step', 'orders/mail', 'g-1', '{"ce_correlationid":"g-1","ce_id":"g-1","ce_partitionkey":"g","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"g","ce_time":"2026-12-21T11:28:16.06432716Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2267222C226E223A317D', 'discarded', 0, 1, 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:16.069156091Z","node":"host/1","class":"permanent","reason":"no address"}]', 1797852496068998, 1797852496069168, 1, 1797852496069168);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (5, 'billing', 'orders', 'l', 'orders', 'l-2', 'order.step', '', 'l-2', '{"ce_correlationid":"l-2","ce_id":"l-2","ce_partitionkey":"l","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2026-12-21T11:28:16.064282205Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A226C222C226E223A327D', 'held', 0, 0, '', '', '[]', 0, 1797852496073529, 0, NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (6, 'billing', 'orders', 'x', 'orders', 'x-2', 'order.step', 'orders/billing', 'x-2', '{"ce_correlationid":"x-2","ce_id":"x-2","ce_partitionkey":"x","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:16.064217198Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A327D', 'dead', 1, 2, 'transient', 'no such account', '[{"attempt":1,"time":"2026-12-21T11:28:16.073292627Z","node":"host/1","class":"transient","reason":"no such account"},{"attempt":2,"time":"2026-12-21T11:28:16.07595673Z","node":"host/1","class":"transient","reason":"no such account"}]', 1797852496070577, 1797852496076226, 0, 1797852496076226);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (7, 'billing', 'orders', 'x', 'orders', 'x-3', 'order.step', '', 'x-3', '{"ce_correlationid":"x-3","ce_id":"x-3","ce_partitionkey":"x","ce_sequence":"00000000000000000003","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:16.064220917Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A337D', 'held', 0, 0, '', '', '[]', 0, 1797852496077257, 0, NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES (8, 'billing', 'orders', 'x', 'orders', 'x-4', 'order.step', '', 'x-4', '{"ce_correlationid":"x-4","ce_id":"x-4","ce_partitionkey":"x","ce_sequence":"00000000000000000004","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:16.064232544Z","ce_type":"order.step","content-type":"application/json"}', X'7B226B6579223A2278222C226E223A347D', 'held', 0, 0, '', '', '[]', 0, 1797852496077922, 0, NULL);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched) VALUES ('billing', 'orders', 'l', 'replay', 1797852556065846, 1797852496065845, 1);
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched) VALUES ('billing', 'orders', 'x', 'held', 0, 1797852496076627, 2);
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id) VALUES (1, 1797852496089296, 'cid', 'the customer has left', 'discard', 'mail', 'orders', 'g', 'orders', 'g-1');
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (1, 'a-1', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '1', X'7B226B6579223A2261222C226E223A317D', '', 1797852496015741, 0, 1797852496024194, 1797852496024194, 1797852496039177, 1, '', '', 1, 720, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (2, 'a-2', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '2', X'7B226B6579223A2261222C226E223A327D', '', 1797852496015817, 0, 1797852496024194, 1797852496024194, NULL, 1, '', '', 0, 720, 3);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (3, 'f-1', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '1', X'7B226B6579223A2266222C226E223A317D', '', 1797852496016108, 0, 1797852496019080, NULL, NULL, 1, 'permanent', 'message refused for good', 0, 854, 2);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (4, 'f-2', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '2', X'7B226B6579223A2266222C226E223A327D', '', 1797852496016115, 0, NULL, NULL, NULL, 0, '', '', 0, 854, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (5, 'd-1', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '1', X'7B226B6579223A2264222C226E223A317D', '', 1797852496016306, 0, 1797852496019080, 1797852496038592, NULL, 1, 'permanent', 'message refused for good', 0, 246, 4);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (6, 'd-2', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '2', X'7B226B6579223A2264222C226E223A327D', '', 1797852496016318, 0, NULL, NULL, NULL, 0, '', '', 0, 246, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (7, 'h-1', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '1', X'7B226B6579223A2268222C226E223A317D', '', 1797852496016500, 1797852538575625, 1797852496019080, NULL, NULL, 1, 'transient', 'try later', 0, 198, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (8, 'h-2', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '2', X'7B226B6579223A2268222C226E223A327D', '', 1797852496016508, 0, NULL, NULL, NULL, 0, '', '', 0, 198, 1);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (9, 'a-3', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '3', X'7B226B6579223A2261222C226E223A337D', '', 1797852496039623, 0, NULL, NULL, NULL, 0, '', '', 0, 720, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (10, 'p-1', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '1', X'7B226B6579223A2270222C226E223A317D', '', 1797852496039757, 0, NULL, NULL, NULL, 0, '', '', 0, 180, 0);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state) VALUES (11, 'p-2', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '2', X'7B226B6579223A2270222C226E223A327D', '', 1797852496039763, 0, NULL, NULL, NULL, 0, '', '', 0, 180, 0);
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
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES (1, 1797852496038765, 'ann', 'the order was a test', 'discard', '{"id":"d-1"}', 'd-1', 1);
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES (2, 1797852496039331, 'bob', 'the mail was lost', 'replay', '{"id":"a-1"}', '', 1);
