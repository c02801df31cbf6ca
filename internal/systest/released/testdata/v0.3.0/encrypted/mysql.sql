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
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND index_name = 'seambus_inbox_event' AND column_name = 'topic'), 'DO 0', 'ALTER TABLE seambus_inbox
	DROP KEY seambus_inbox_event, ADD UNIQUE KEY seambus_inbox_event (grp, source, event_id, topic)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'cause'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN cause VARBINARY(32), ADD KEY seambus_parked_cause (cause, seq, state)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_audit' AND column_name = 'detail'), 'DO 0', 'ALTER TABLE seambus_audit
	ADD COLUMN detail TEXT NOT NULL DEFAULT (''''), ADD KEY seambus_audit_event (event_id, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_notes (
	cause VARBINARY(32) NOT NULL PRIMARY KEY,
	who   TEXT          NOT NULL,
	note  TEXT          NOT NULL,
	link  TEXT          NOT NULL,
	at    DATETIME(6)   NOT NULL
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_pauses (
	grp   VARBINARY(255) NOT NULL,
	topic VARBINARY(255) NOT NULL,
	who   VARCHAR(255)   NOT NULL,
	why   TEXT           NOT NULL,
	at    DATETIME(6)    NOT NULL,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_held' AND column_name = 'up_to'), 'DO 0', 'ALTER TABLE seambus_held
	ADD COLUMN up_to BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_backfills (
	grp         VARBINARY(255)  NOT NULL,
	topic       VARBINARY(255)  NOT NULL,
	first_seq   BIGINT          NOT NULL,
	next_seq    BIGINT          NOT NULL,
	position    VARBINARY(1024) NOT NULL DEFAULT '',
	events      BIGINT          NOT NULL DEFAULT 0,
	began_at    BIGINT          NOT NULL,
	finished_at BIGINT          NOT NULL DEFAULT 0,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND index_name = 'seambus_parked_groups'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD KEY seambus_parked_groups (grp, state, class, parked_at)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_retentions (
	grp             VARBINARY(255)  NOT NULL,
	topic           VARBINARY(255)  NOT NULL,
	ids             BIGINT          NOT NULL,
	dead            BIGINT          NOT NULL,
	discarded       BIGINT          NOT NULL,
	expire_versions BIGINT          NOT NULL,
	swept_seq       BIGINT          NOT NULL DEFAULT 0,
	swept_at        BIGINT          NOT NULL DEFAULT 0,
	began_at        BIGINT          NOT NULL DEFAULT 0,
	kept_from       BIGINT          NOT NULL DEFAULT 0,
	types           MEDIUMTEXT,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_past_keys (
	grp           VARBINARY(255)  NOT NULL,
	topic         VARBINARY(255)  NOT NULL,
	partition_key VARBINARY(255)  NOT NULL,
	source        VARBINARY(1024) NOT NULL,
	stale_before  BIGINT          NOT NULL,
	version       BIGINT UNSIGNED,
	PRIMARY KEY (grp, topic, partition_key, source)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_rates (
	grp      VARBINARY(255) NOT NULL,
	revision BIGINT         NOT NULL,
	shares   MEDIUMTEXT     NOT NULL,
	PRIMARY KEY (grp)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'stale_version'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN stale_version VARBINARY(20) NOT NULL DEFAULT ''''');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_retentions' AND column_name = 'stale'), 'DO 0', 'ALTER TABLE seambus_retentions
	ADD COLUMN stale BIGINT NOT NULL DEFAULT 2592000000000000');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'waiting'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN waiting MEDIUMTEXT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_members (
	grp        VARBINARY(255) NOT NULL,
	topic      VARBINARY(255) NOT NULL,
	member_id  VARBINARY(255) NOT NULL,
	expires_at DATETIME(6)    NOT NULL,
	behind     BIGINT         NOT NULL,
	oldest     BIGINT         NOT NULL,
	PRIMARY KEY (grp, topic, member_id)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_sagas (
	id         VARBINARY(255) NOT NULL,
	saga       VARBINARY(255) NOT NULL,
	status     VARBINARY(255) NOT NULL,
	state      LONGTEXT       NOT NULL,
	details    LONGTEXT       NOT NULL,
	created_at DATETIME(6)    NOT NULL,
	updated_at DATETIME(6)    NOT NULL,
	due_at     DATETIME(6)    NOT NULL,
	PRIMARY KEY (id, saga),
	KEY seambus_sagas_due (status, due_at)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_backfills' AND column_name = 'earlier_seq'), 'DO 0', 'ALTER TABLE seambus_backfills
	ADD COLUMN earlier_seq BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_routes (
	grp      VARBINARY(255) NOT NULL,
	topic    VARBINARY(255) NOT NULL,
	revision BIGINT NOT NULL,
	progress MEDIUMBLOB NOT NULL,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB;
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
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_outbox' AND index_name = 'seambus_outbox_event' AND column_name = 'topic'), 'DO 0', 'ALTER TABLE seambus_outbox
	DROP KEY seambus_outbox_event, ADD UNIQUE KEY seambus_outbox_event (event_id, topic)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_outbox_scheduled (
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
	shard             SMALLINT        NOT NULL DEFAULT -1,
	due_at            BIGINT          NOT NULL,
	UNIQUE KEY seambus_outbox_scheduled_event (event_id, topic),
	KEY seambus_outbox_scheduled_due (due_at, seq),
	KEY seambus_outbox_scheduled_key (topic, partition_key)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_outbox_audit' AND index_name = 'seambus_outbox_audit_event'), 'DO 0', 'ALTER TABLE seambus_outbox_audit
	ADD KEY seambus_outbox_audit_event (event_id, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_outbox_retentions (
	source     VARBINARY(1024) NOT NULL,
	retention  BIGINT          NOT NULL,
	runs_until BIGINT          NOT NULL,
	PRIMARY KEY (source, retention)
) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS seambus_outbox_routes (
	topic VARBINARY(255) NOT NULL,
	token BIGINT NOT NULL,
	plan  MEDIUMBLOB NOT NULL,
	PRIMARY KEY (topic)
) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS seambus_log (
	topic         VARBINARY(255)  NOT NULL,
	part          INT             NOT NULL,
	position      BIGINT          NOT NULL,
	message_uuid  VARBINARY(1024) NOT NULL,
	partition_key VARBINARY(255)  NOT NULL,
	metadata      MEDIUMBLOB      NOT NULL,
	payload       LONGBLOB        NOT NULL,
	published_at  DATETIME(6)     NOT NULL,
	PRIMARY KEY (topic, part, position)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_log_partitions (
	topic VARBINARY(255) NOT NULL,
	part  INT            NOT NULL,
	next  BIGINT         NOT NULL DEFAULT 0,
	PRIMARY KEY (topic, part)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_log_groups (
	topic   VARBINARY(255) NOT NULL,
	grp     VARBINARY(255) NOT NULL,
	changes BIGINT         NOT NULL DEFAULT 0,
	seen_at DATETIME(6)    NOT NULL,
	PRIMARY KEY (topic, grp)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_log_positions (
	topic    VARBINARY(255) NOT NULL,
	grp      VARBINARY(255) NOT NULL,
	part     INT            NOT NULL,
	position BIGINT         NOT NULL,
	owner    VARBINARY(64)  NOT NULL DEFAULT '',
	token    BIGINT         NOT NULL DEFAULT 0,
	PRIMARY KEY (topic, grp, part)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
CREATE TABLE IF NOT EXISTS seambus_log_members (
	topic      VARBINARY(255) NOT NULL,
	grp        VARBINARY(255) NOT NULL,
	member     VARBINARY(64)  NOT NULL,
	expires_at DATETIME(6)    NOT NULL,
	PRIMARY KEY (topic, grp, member)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_log_groups' AND column_name = 'retention'), 'DO 0', 'ALTER TABLE seambus_log_groups
	ADD COLUMN retention BIGINT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at DATETIME(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)), PRIMARY KEY (set_name, version));
DELETE FROM seambus_migrations;
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-26 07:27:14.868865');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-26 07:27:15.080440');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-26 07:27:15.216104');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2026-12-26 07:27:15.292409');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2026-12-26 07:27:15.557272');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2026-12-26 07:27:15.674100');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2026-12-26 07:27:15.738690');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2026-12-26 07:27:15.947359');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2026-12-26 07:27:16.039189');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2026-12-26 07:27:16.141279');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2026-12-26 07:27:16.179164');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2026-12-26 07:27:16.352704');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2026-12-26 07:27:16.522671');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2026-12-26 07:27:16.581520');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2026-12-26 07:27:16.699090');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2026-12-26 07:27:16.781925');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2026-12-26 07:27:16.803636');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2026-12-26 07:27:13.564987');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2026-12-26 07:27:13.618343');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-26 07:27:13.916348');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2026-12-26 07:27:14.078785');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2026-12-26 07:27:14.168597');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2026-12-26 07:27:14.284927');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2026-12-26 07:27:14.367257');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2026-12-26 07:27:14.406981');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('1', 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', '2026-12-26 07:27:17.309935', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('3', 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', '2026-12-26 07:27:17.310889', '0', '0');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place) VALUES ('4', 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', '2026-12-26 07:27:17.350377', '1', '0');
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', '2');
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1', 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0B66FF6B5B08804A95647CE8811BE1F8E176CC417568ECB1D284599441E054027461931BF035BD743AE41B4512AFCCBE847A8669DA484B31CBEDF40677ABD5B911832EFA6A32A2464EF52A2CC91FACD8B4F0BB04B26942219FB37DE4AA9D3544C7919D60BD67B6005D6609840EB5F271E47609FCC50456B1, 'stale', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798270037460211', '1', NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('3', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E7B32E513EC9F9F86A3E8E73D286BC1A452ABD1931E19EE3000135A581CBDE246D8F1C3DEF23EF38BF18BFC46CB9749BEBAB047723B630C24194B24CDBB6DEAF9882E0C8388E3C370B1F98C5655754DECC47605ABAAA6E404AA9F4381CAD0D61BBFEAF22EB77DF36891AEA08C2F5E4B4BB3BC81F8A4AB59, 'dead', '1', '1', 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-26T07:27:17.362080882Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', '1798270037295916', '1798270037362105', '0', '5', 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('4', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E66B84892926CC65FD35A43D46908C1EB271F39A856C19336EA358817041E67A99238B301E78AA056427E8803154FBAA7119635CF6A2CAEB92A9D12B5964EE0DCE8F99E1AB97158E3620965339007E657AA7746EB34C5EED2DF3A47F38BB122B59595477B45A0D8E8F5C157D24BE3056C191BE2FE25B31F, 'held', '0', '0', '', '', '[]', '0', '1798270037747662', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('5', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E982AF763C62D743A19088AFAD9A50D1CB9E90F109F7B1499C0F85F32EFF1C9E482D2A119F4D899ECA391CF99B45657FFE3E68CDECA62C10F77FAF84D84043B3087ED1A37CF0138BB2DD1CEFD96E7384635F0E00D6032646F2182BDEB845F0409374BC3E0045CEB092E989CF46B41A2868F02A65935E0D4FBE8D331, 'applying', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798270038323734', '1', NULL, '', '00000000000000000001', NULL);
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', NULL, '2026-12-26 07:27:18.325443', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', NULL, '2026-12-26 07:27:17.650762', '1', '0');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES ('1', '2026-12-26 07:27:18.340614', 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798270037142271', '0', '{"ignored":{"":false,"note":false,"revision":false}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E7B32E513EC9F9F86A3E8E73D286BC1A452ABD1931E19EE3000135A581CBDE246D8F1C3DEF23EF38BF18BFC46CB9749BEBAB047723B630C24194B24CDBB6DEAF9882E0C8388E3C370B1F98C5655754DECC47605ABAAA6E404AA9F4381CAD0D61BBFEAF22EB77DF36891AEA08C2F5E4B4BB3BC81F8A4AB59, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E66B84892926CC65FD35A43D46908C1EB271F39A856C19336EA358817041E67A99238B301E78AA056427E8803154FBAA7119635CF6A2CAEB92A9D12B5964EE0DCE8F99E1AB97158E3620965339007E657AA7746EB34C5EED2DF3A47F38BB122B59595477B45A0D8E8F5C157D24BE3056C191BE2FE25B31F, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE39A0FBDFC5948929410FE8A543EA438103852E14E22010D05AC340C7BC6799B56D75554FDCF8493DEBBAC066DC07A1CD14B1949A0DE9C620BCED0F1322E27F087B620826F01F86F97849E14984651F18F39C475F8AC9B70BA9912B3B32522D83385986DB41EF13D34BD3B3DF2768E700EF0F09B76CF509D, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0B66FF6B5B08804A95647CE8811BE1F8E176CC417568ECB1D284599441E054027461931BF035BD743AE41B4512AFCCBE847A8669DA484B31CBEDF40677ABD5B911832EFA6A32A2464EF52A2CC91FACD8B4F0BB04B26942219FB37DE4AA9D3544C7919D60BD67B6005D6609840EB5F271E47609FCC50456B1, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EC355BEC04F245ED83F333275832559597A2F6C75446D058D4BCD432970FC90B05569695E704DD114BD8E258A27CC8E22A8BD3700E714D8E47D45A48D050BE84FAA2D827CE1F41CF7254C598D15B116BDC1A2D4F5364C51BC7B5B25DB0FA8E1F45353D0952DA4409EC3FCA58F7B96DDF49ABA8EE7A358B411369C46, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('6', 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E982AF763C62D743A19088AFAD9A50D1CB9E90F109F7B1499C0F85F32EFF1C9E482D2A119F4D899ECA391CF99B45657FFE3E68CDECA62C10F77FAF84D84043B3087ED1A37CF0138BB2DD1CEFD96E7384635F0E00D6032646F2182BDEB845F0409374BC3E0045CEB092E989CF46B41A2868F02A65935E0D4FBE8D331, '', '2026-12-26 07:27:16.852742', NULL, '2026-12-26 07:27:17.084522', '2026-12-26 07:27:17.084522', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('7', 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE70CDC1342EB3510CFABED35D797A8CB17478F4A65D5CC59771C136334D6F21056DDB042E31ABC3960F42A997978D77E3FA5B66C7E8A19A1D585FD1D6135A3AFFDF35611B2BA8B3379A4A08A7B15577F339C91406719EE698560899C9BA1E33AA3826A8C3EC39FEA77E963C047C83AB7DCE794B96AD550076F, '', '2026-12-26 07:27:18.380150', NULL, '2026-12-26 07:27:18.540998', '2026-12-26 07:27:18.540998', NULL, '1', '', '', '0', '274', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('8', 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E336E7FDE897B48C48F4B440FFAFA3EE43EDCFE290D173B814A6A3C100DC35D0442225A241E130B4DFCBD6673994DF19B30C6319CE0B3A7A1C51862CE065B6AB6E467ED913091465EC8FCA0FE4C0FB035A913AC6BC29F071C7AC79D544EF5B97917BCCD10500095BD87E05AB9486529C52880D1BCCF89A3894ABA, '', '2026-12-26 07:27:18.599756', NULL, NULL, NULL, NULL, '0', '', '', '0', '154', '0', NULL);
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('0', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('1', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('2', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('3', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('4', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('5', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('6', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('7', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('8', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('9', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('10', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('11', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('12', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('13', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('14', '', '2', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('15', '', '2', NULL);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', '0');
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('sweep', '0');
DELETE FROM seambus_outbox_audit;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E5541FD775BB24C2AE74CBFEAF220B44A5D79326B4B1661F72C27974339D43A0D0B5B056EC2FCA44446ECCAA028A3B92D8F337F4176102067BA92D711967398C3B7DEB2F3AD6CEDC19904FE89C92B361CEACADDB9DF6B8274D7A49E9A849FF6B48CC964ECA7807B647536CF13C0DE5E891F92101A2DDF52B3D3605A2A, '', '2026-12-26 07:27:18.612852', '91', '32472241445000000');
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', '1576800000000000000', '1798270051419720');
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '0', 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E7B32E513EC9F9F86A3E8E73D286BC1A452ABD1931E19EE3000135A581CBDE246D8F1C3DEF23EF38BF18BFC46CB9749BEBAB047723B630C24194B24CDBB6DEAF9882E0C8388E3C370B1F98C5655754DECC47605ABAAA6E404AA9F4381CAD0D61BBFEAF22EB77DF36891AEA08C2F5E4B4BB3BC81F8A4AB59, '2026-12-26 07:27:17.059468');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '1', 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E66B84892926CC65FD35A43D46908C1EB271F39A856C19336EA358817041E67A99238B301E78AA056427E8803154FBAA7119635CF6A2CAEB92A9D12B5964EE0DCE8F99E1AB97158E3620965339007E657AA7746EB34C5EED2DF3A47F38BB122B59595477B45A0D8E8F5C157D24BE3056C191BE2FE25B31F, '2026-12-26 07:27:17.059468');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '1', '0', 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-26T07:27:18.38015Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE70CDC1342EB3510CFABED35D797A8CB17478F4A65D5CC59771C136334D6F21056DDB042E31ABC3960F42A997978D77E3FA5B66C7E8A19A1D585FD1D6135A3AFFDF35611B2BA8B3379A4A08A7B15577F339C91406719EE698560899C9BA1E33AA3826A8C3EC39FEA77E963C047C83AB7DCE794B96AD550076F, '2026-12-26 07:27:18.521478');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '0', 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE39A0FBDFC5948929410FE8A543EA438103852E14E22010D05AC340C7BC6799B56D75554FDCF8493DEBBAC066DC07A1CD14B1949A0DE9C620BCED0F1322E27F087B620826F01F86F97849E14984651F18F39C475F8AC9B70BA9912B3B32522D83385986DB41EF13D34BD3B3DF2768E700EF0F09B76CF509D, '2026-12-26 07:27:17.059468');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '1', 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0B66FF6B5B08804A95647CE8811BE1F8E176CC417568ECB1D284599441E054027461931BF035BD743AE41B4512AFCCBE847A8669DA484B31CBEDF40677ABD5B911832EFA6A32A2464EF52A2CC91FACD8B4F0BB04B26942219FB37DE4AA9D3544C7919D60BD67B6005D6609840EB5F271E47609FCC50456B1, '2026-12-26 07:27:17.059468');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '2', 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EC355BEC04F245ED83F333275832559597A2F6C75446D058D4BCD432970FC90B05569695E704DD114BD8E258A27CC8E22A8BD3700E714D8E47D45A48D050BE84FAA2D827CE1F41CF7254C598D15B116BDC1A2D4F5364C51BC7B5B25DB0FA8E1F45353D0952DA4409EC3FCA58F7B96DDF49ABA8EE7A358B411369C46, '2026-12-26 07:27:17.059468');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '3', 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T07:27:16.852742Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E982AF763C62D743A19088AFAD9A50D1CB9E90F109F7B1499C0F85F32EFF1C9E482D2A119F4D899ECA391CF99B45657FFE3E68CDECA62C10F77FAF84D84043B3087ED1A37CF0138BB2DD1CEFD96E7384635F0E00D6032646F2182BDEB845F0409374BC3E0045CEB092E989CF46B41A2868F02A65935E0D4FBE8D331, '2026-12-26 07:27:17.059468');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '0', '2');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '1', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '2', '4');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', '2', '2026-12-26 07:27:18.316818', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '0', '2', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '2', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '3', '0', '', '1');
DELETE FROM seambus_log_members;
