CREATE TABLE IF NOT EXISTS seambus_inbox (
	seq           BIGINT         NOT NULL AUTO_INCREMENT PRIMARY KEY,
	grp           VARBINARY(255) NOT NULL,
	source        VARBINARY(1024) NOT NULL,
	event_id      VARBINARY(255) NOT NULL,
	topic         VARBINARY(255) NOT NULL,
	partition_key VARBINARY(255) NOT NULL,
	handled_at    DATETIME(6)    NOT NULL,
	stale         TINYINT        NOT NULL DEFAULT 0,
	UNIQUE KEY seambus_inbox_event (grp, source, event_id)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_versions (
	grp           VARBINARY(255)  NOT NULL,
	topic         VARBINARY(255)  NOT NULL,
	partition_key VARBINARY(255)  NOT NULL,
	version       BIGINT UNSIGNED NOT NULL,
	PRIMARY KEY (grp, topic, partition_key)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_attempts (
	grp        VARBINARY(255)  NOT NULL,
	source     VARBINARY(1024) NOT NULL,
	event_id   VARBINARY(255)  NOT NULL,
	attempts   INT             NOT NULL,
	history    MEDIUMTEXT      NOT NULL DEFAULT ('[]'),
	began_at   DATETIME(6)     NOT NULL,
	updated_at DATETIME(6)     NOT NULL,
	PRIMARY KEY (grp, source, event_id)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_parked (
	seq           BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
	grp           VARBINARY(255)  NOT NULL,
	topic         VARBINARY(255)  NOT NULL,
	partition_key VARBINARY(255)  NOT NULL,
	source        VARBINARY(1024) NOT NULL,
	event_id      VARBINARY(255)  NOT NULL,
	event_type    VARCHAR(255)    NOT NULL,
	handler       VARCHAR(255)    NOT NULL,
	message_uuid  VARBINARY(1024) NOT NULL,
	metadata      MEDIUMTEXT      NOT NULL,
	payload       LONGBLOB        NOT NULL,
	state         VARCHAR(16)     NOT NULL,
	holds         TINYINT         NOT NULL DEFAULT 0,
	attempts      INT             NOT NULL,
	class         VARCHAR(64)     NOT NULL,
	reason        TEXT            NOT NULL,
	history       MEDIUMTEXT      NOT NULL DEFAULT ('[]'),
	first_attempt BIGINT          NOT NULL DEFAULT 0,
	parked_at     BIGINT          NOT NULL,
	revision      INT             NOT NULL DEFAULT 0,
	UNIQUE KEY seambus_parked_event (grp, source, event_id),
	KEY seambus_parked_key (grp, topic, partition_key, seq)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_held (
	grp           VARBINARY(255) NOT NULL,
	topic         VARBINARY(255) NOT NULL,
	partition_key VARBINARY(255) NOT NULL,
	state         VARCHAR(16)    NOT NULL,
	not_before    DATETIME(6),
	since         DATETIME(6)    NOT NULL,
	touched       BIGINT         NOT NULL DEFAULT 0,
	PRIMARY KEY (grp, topic, partition_key),
	KEY seambus_held_due (grp, topic, state, not_before)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_audit (
	seq           BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
	at            DATETIME(6)     NOT NULL,
	who           VARCHAR(255)    NOT NULL,
	why           TEXT            NOT NULL,
	action        VARCHAR(16)     NOT NULL,
	grp           VARBINARY(255)  NOT NULL,
	topic         VARBINARY(255)  NOT NULL,
	partition_key VARBINARY(255)  NOT NULL,
	source        VARBINARY(1024) NOT NULL,
	event_id      VARBINARY(255)  NOT NULL
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND index_name = 'seambus_parked_backlog'), 'DO 0', 'ALTER TABLE seambus_parked
	DROP KEY seambus_parked_key, ADD KEY seambus_parked_key (partition_key, grp, topic, seq),
	ADD KEY seambus_parked_id (event_id),
	ADD KEY seambus_parked_state (state, seq),
	ADD KEY seambus_parked_class (class, seq),
	ADD KEY seambus_parked_type (event_type, seq),
	ADD KEY seambus_parked_group (grp, seq),
	ADD KEY seambus_parked_topic (topic, seq),
	ADD KEY seambus_parked_time (parked_at, seq),
	ADD KEY seambus_parked_since (state, parked_at, seq),
	ADD KEY seambus_parked_backlog (state, class, parked_at, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'place'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN place BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'after_handled'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN after_handled BIGINT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_outbox (
	seq               BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
	event_id          VARBINARY(255)  NOT NULL,
	source            TEXT            NOT NULL DEFAULT (''),
	topic             VARBINARY(255)  NOT NULL,
	type              VARCHAR(255)    NOT NULL,
	schema_version    VARCHAR(255)    NOT NULL DEFAULT '',
	content_type      VARCHAR(255)    NOT NULL DEFAULT 'application/json',
	partition_key     VARBINARY(255)  NOT NULL DEFAULT '',
	aggregate_version BIGINT UNSIGNED,
	payload           LONGBLOB        NOT NULL,
	metadata          MEDIUMTEXT      NOT NULL DEFAULT (''),
	created_at        DATETIME(6)     NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
	available_at      DATETIME(6),
	last_attempt_at   DATETIME(6),
	published_at      DATETIME(6),
	replayed_at       DATETIME(6),
	attempts          INT             NOT NULL DEFAULT 0,
	error_class       VARCHAR(255)    NOT NULL DEFAULT '',
	last_error        TEXT            NOT NULL DEFAULT (''),
	generation        INT             NOT NULL DEFAULT 0,
	shard             SMALLINT        NOT NULL DEFAULT -1,
	state             TINYINT         NOT NULL DEFAULT 0,
	blocked_key       VARBINARY(511),
	CONSTRAINT seambus_outbox_values CHECK (shard BETWEEN -1 AND 1023 AND state BETWEEN 0 AND 4 AND generation >= 0
		AND attempts BETWEEN 0 AND 1000000000 AND created_at >= '1000-01-01' AND (available_at IS NULL OR available_at >= '1000-01-01')),
	UNIQUE KEY seambus_outbox_event (event_id),
	KEY seambus_outbox_head (state, seq, shard),
	KEY seambus_outbox_blocked (blocked_key, seq)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_outbox_leases (
	range_id   SMALLINT       NOT NULL PRIMARY KEY,
	owner      VARBINARY(255) NOT NULL DEFAULT '',
	token      BIGINT         NOT NULL DEFAULT 0,
	expires_at DATETIME(6)
) ENGINE = InnoDB;
INSERT IGNORE INTO seambus_outbox_leases (range_id)
VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15);
CREATE TABLE IF NOT EXISTS seambus_outbox_relays (
	owner      VARBINARY(255) NOT NULL PRIMARY KEY,
	expires_at DATETIME(6)    NOT NULL
) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS seambus_outbox_locks (
	name    VARBINARY(64) NOT NULL PRIMARY KEY,
	changes BIGINT        NOT NULL DEFAULT 0
) ENGINE = InnoDB;
INSERT IGNORE INTO seambus_outbox_locks (name) VALUES ('sweep'), ('operator');
CREATE TABLE IF NOT EXISTS seambus_outbox_audit (
	seq      BIGINT         NOT NULL AUTO_INCREMENT PRIMARY KEY,
	at       DATETIME(6)    NOT NULL,
	who      VARCHAR(255)   NOT NULL,
	why      TEXT           NOT NULL,
	action   VARCHAR(16)    NOT NULL,
	chosen   TEXT           NOT NULL,
	event_id VARBINARY(255) NOT NULL,
	rows_changed BIGINT     NOT NULL
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at DATETIME(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)), PRIMARY KEY (set_name, version));
DELETE FROM seambus_migrations;
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-21 11:28:18.225842');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-21 11:28:18.315088');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-21 11:28:18.473577');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-21 11:28:17.958456');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('1', 'mail', 'orders', 'l-1', 'orders', 'l', '2026-12-21 11:28:18.515254', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('5', 'mail', 'orders', 'x-1', 'orders', 'x', '2026-12-21 11:28:18.517678', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('7', 'billing', 'orders', 'x-1', 'orders', 'x', '2026-12-21 11:28:18.520125', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('8', 'mail', 'orders', 'l-2', 'orders', 'l', '2026-12-21 11:28:18.520922', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('9', 'billing', 'orders', 'm-1', 'orders', 'm', '2026-12-21 11:28:18.522729', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('10', 'billing', 'orders', 'u-1', 'orders', 'u', '2026-12-21 11:28:18.521995', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('11', 'billing', 'orders', 'g-1', 'orders', 'g', '2026-12-21 11:28:18.523503', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('12', 'mail', 'orders', 'x-2', 'orders', 'x', '2026-12-21 11:28:18.523890', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('13', 'mail', 'orders', 'x-3', 'orders', 'x', '2026-12-21 11:28:18.527119', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('14', 'mail', 'orders', 'm-2', 'orders', 'm', '2026-12-21 11:28:18.529817', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('16', 'mail', 'orders', 'x-4', 'orders', 'x', '2026-12-21 11:28:18.530141', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('17', 'billing', 'orders', 'm-2', 'orders', 'm', '2026-12-21 11:28:18.541603', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('19', 'mail', 'orders', 'g-1', 'orders', 'g', '2026-12-21 11:28:18.626978', '1', '1');
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'g', '1');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'm', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'u', '1');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'x', '1');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'l', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'm', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'x', '4');
DELETE FROM seambus_attempts;
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders', 'l-1', '1', '[{"attempt":1,"time":"2026-12-21T11:28:18.520474072Z","node":"host/1","class":"transient","reason":"the bank is closed"}]', '2026-12-21 11:28:18.514487', '2026-12-21 11:28:18.514487');
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('billing', 'orders', 't-1', '2', '[{"attempt":1,"time":"2026-12-21T11:28:18.633859206Z","class":"transient","reason":"timeout of the bank"}]', '2026-12-21 11:28:18.631658', '2026-12-21 11:28:18.635539');
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('1', 'mail', 'orders', 'g', 'orders', 'g-1', 'order.step', 'orders/mail', 'g-1', '{"ce_correlationid":"g-1","ce_id":"g-1","ce_partitionkey":"g","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"g","ce_time":"2026-12-21T11:28:18.506833598Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"g","n":1}', 'discarded', '0', '1', 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:18.519781125Z","node":"host/1","class":"permanent","reason":"no address"}]', '1797852498510778', '1797852498519807', '1', '5');
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('2', 'mail', 'orders', 'u', 'orders', 'u-1', 'order.step', 'orders/mail', 'u-1', '{"ce_correlationid":"u-1","ce_id":"u-1","ce_partitionkey":"u","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"u","ce_time":"2026-12-21T11:28:18.506827639Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"u","n":1}', 'dead', '0', '1', 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:18.520920499Z","node":"host/1","class":"permanent","reason":"no address"}]', '1797852498510573', '1797852498520956', '0', '8');
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('3', 'billing', 'orders', 'l', 'orders', 'l-1', 'order.step', '', 'l-1', '{"ce_correlationid":"l-1","ce_id":"l-1","ce_partitionkey":"l","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2026-12-21T11:28:18.506776096Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"l","n":1}', 'ready', '0', '0', '', '', '[]', '0', '1797852498523636', '0', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('4', 'mail', 'orders', 'm', 'orders', 'm-1', 'order.step', 'orders/mail', 'm-1', '{"ce_correlationid":"m-1","ce_id":"m-1","ce_partitionkey":"m","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"m","ce_time":"2026-12-21T11:28:18.506813657Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"m","n":1}', 'dead', '0', '1', 'permanent', 'no address', '[{"attempt":1,"time":"2026-12-21T11:28:18.520382372Z","node":"host/1","class":"permanent","reason":"no address"}]', '1797852498510380', '1797852498520546', '0', '8');
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('5', 'billing', 'orders', 'l', 'orders', 'l-2', 'order.step', '', 'l-2', '{"ce_correlationid":"l-2","ce_id":"l-2","ce_partitionkey":"l","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"l","ce_time":"2026-12-21T11:28:18.50677941Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"l","n":2}', 'held', '0', '0', '', '', '[]', '0', '1797852498533425', '0', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('6', 'billing', 'orders', 'x', 'orders', 'x-2', 'order.step', 'orders/billing', 'x-2', '{"ce_correlationid":"x-2","ce_id":"x-2","ce_partitionkey":"x","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:18.50673917Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"x","n":2}', 'dead', '1', '2', 'transient', 'no such account', '[{"attempt":1,"time":"2026-12-21T11:28:18.531928208Z","node":"host/1","class":"transient","reason":"no such account"},{"attempt":2,"time":"2026-12-21T11:28:18.54743939Z","node":"host/1","class":"transient","reason":"no such account"}]', '1797852498526466', '1797852498561164', '0', '17');
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('7', 'billing', 'orders', 'x', 'orders', 'x-3', 'order.step', '', 'x-3', '{"ce_correlationid":"x-3","ce_id":"x-3","ce_partitionkey":"x","ce_sequence":"00000000000000000003","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:18.506743222Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"x","n":3}', 'held', '0', '0', '', '', '[]', '0', '1797852498575101', '0', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled) VALUES ('8', 'billing', 'orders', 'x', 'orders', 'x-4', 'order.step', '', 'x-4', '{"ce_correlationid":"x-4","ce_id":"x-4","ce_partitionkey":"x","ce_sequence":"00000000000000000004","ce_source":"orders","ce_specversion":"1.0","ce_subject":"x","ce_time":"2026-12-21T11:28:18.506746441Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"x","n":4}', 'held', '0', '0', '', '', '[]', '0', '1797852498578661', '0', NULL);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched) VALUES ('billing', 'orders', 'l', 'replay', '2026-12-21 11:29:18.526439', '2026-12-21 11:28:18.526157', '1');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched) VALUES ('billing', 'orders', 'x', 'held', NULL, '2026-12-21 11:28:18.564818', '2');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id) VALUES ('1', '2026-12-21 11:28:18.628992', 'cid', 'the customer has left', 'discard', 'mail', 'orders', 'g', 'orders', 'g-1');
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'a-1', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '1', '{"key":"a","n":1}', '', '2026-12-21 11:28:17.964636', NULL, '2026-12-21 11:28:18.047320', '2026-12-21 11:28:18.047320', '2026-12-21 11:28:18.077956', '1', '', '', '1', '720', '0', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'a-2', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '2', '{"key":"a","n":2}', '', '2026-12-21 11:28:17.964636', NULL, '2026-12-21 11:28:18.047320', '2026-12-21 11:28:18.047320', NULL, '1', '', '', '0', '720', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'f-1', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '1', '{"key":"f","n":1}', '', '2026-12-21 11:28:17.965787', '2026-12-21 11:28:18.047828', '2026-12-21 11:28:18.047828', NULL, NULL, '1', 'permanent', 'message refused for good', '0', '854', '2', 'orders\0f');
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'f-2', 'orders', 'orders', 'order.step', '', 'application/json', 'f', '2', '{"key":"f","n":2}', '', '2026-12-21 11:28:17.965787', NULL, NULL, NULL, NULL, '0', '', '', '0', '854', '1', 'orders\0f');
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'd-1', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '1', '{"key":"d","n":1}', '', '2026-12-21 11:28:17.993590', '2026-12-21 11:28:18.050365', '2026-12-21 11:28:18.050365', '2026-12-21 11:28:18.071179', NULL, '1', 'permanent', 'message refused for good', '0', '246', '4', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('6', 'd-2', 'orders', 'orders', 'order.step', '', 'application/json', 'd', '2', '{"key":"d","n":2}', '', '2026-12-21 11:28:17.993590', NULL, NULL, NULL, NULL, '0', '', '', '0', '246', '1', 'orders\0d');
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('7', 'h-1', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '1', '{"key":"h","n":1}', '', '2026-12-21 11:28:17.997937', '2026-12-21 11:29:17.060807', '2026-12-21 11:28:18.050892', NULL, NULL, '1', 'transient', 'try later', '0', '198', '1', 'orders\0h');
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('8', 'h-2', 'orders', 'orders', 'order.step', '', 'application/json', 'h', '2', '{"key":"h","n":2}', '', '2026-12-21 11:28:17.997937', NULL, NULL, NULL, NULL, '0', '', '', '0', '198', '1', 'orders\0h');
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('9', 'a-3', 'orders', 'orders', 'order.step', '', 'application/json', 'a', '3', '{"key":"a","n":3}', '', '2026-12-21 11:28:18.083986', NULL, NULL, NULL, NULL, '0', '', '', '0', '720', '0', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('10', 'p-1', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '1', '{"key":"p","n":1}', '', '2026-12-21 11:28:18.087906', NULL, NULL, NULL, NULL, '0', '', '', '0', '180', '0', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('11', 'p-2', 'orders', 'orders', 'order.step', '', 'application/json', 'p', '2', '{"key":"p","n":2}', '', '2026-12-21 11:28:18.087906', NULL, NULL, NULL, NULL, '0', '', '', '0', '180', '0', NULL);
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('0', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('1', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('2', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('3', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('4', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('5', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('6', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('7', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('8', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('9', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('10', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('11', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('12', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('13', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('14', '', '1', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('15', '', '1', NULL);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', '2');
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('sweep', '0');
DELETE FROM seambus_outbox_audit;
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES ('1', '2026-12-21 11:28:18.071537', 'ann', 'the order was a test', 'discard', '{"id":"d-1"}', 'd-1', '1');
INSERT INTO seambus_outbox_audit (seq, at, who, why, action, chosen, event_id, rows_changed) VALUES ('2', '2026-12-21 11:28:18.078876', 'bob', 'the mail was lost', 'replay', '{"id":"a-1"}', '', '1');
