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
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'checksum'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN checksum BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
CREATE TABLE IF NOT EXISTS seambus_handlers (
	grp      VARBINARY(255) NOT NULL,
	topic    VARBINARY(255) NOT NULL,
	handler  VARBINARY(255) NOT NULL,
	last_seq BIGINT         NOT NULL,
	began_at BIGINT         NOT NULL,
	PRIMARY KEY (grp, topic)
) ENGINE = InnoDB;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'returned'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN returned LONGBLOB');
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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-29 20:26:56.522509');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-29 20:26:57.291729');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-29 20:26:57.625658');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2026-12-29 20:26:57.760470');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2026-12-29 20:26:58.217319');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2026-12-29 20:26:58.341364');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2026-12-29 20:26:58.470756');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2026-12-29 20:26:58.826113');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2026-12-29 20:26:59.112942');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2026-12-29 20:26:59.225179');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2026-12-29 20:26:59.289555');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2026-12-29 20:26:59.772347');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2026-12-29 20:26:59.988350');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2026-12-29 20:27:00.072623');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2026-12-29 20:27:00.180031');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2026-12-29 20:27:00.413328');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2026-12-29 20:27:00.577537');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2026-12-29 20:27:00.764957');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2026-12-29 20:27:01.037403');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2026-12-29 20:26:53.147663');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2026-12-29 20:26:53.415993');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-29 20:26:54.284435');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2026-12-29 20:26:54.510241');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2026-12-29 20:26:54.600301');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2026-12-29 20:26:54.745616');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2026-12-29 20:26:54.887943');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2026-12-29 20:26:55.015525');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', '2026-12-29 20:27:03.748008', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('3', 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', '2026-12-29 20:27:03.808593', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('5', 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', '2026-12-29 20:27:03.992769', '1', '0', '0', NULL);
ALTER TABLE seambus_inbox AUTO_INCREMENT = 7;
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', '2');
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('2', 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6A71E9A90F53DAAD3E23CFC082750151CBD9CE971F796271AB8847CAB128596786651753EC8F6C6EAC5D649EEB56EABC8ADB096C9017DD449141686531D57AB5F69F8EC403FD819F2AC0009FF00D59DF8C3B718757804012E578DDCA1EF5AFB64070945414308FB57589106A5E66B835BA0CD7B283AA27FC, 'stale', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798576024113477', '1', NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('3', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E3820C306A5B2013D1BE57699A0CCAE32CB673F29C1A268FBF97C4DDAB644530795D868C9890067BD89E0EB730BF034F13D2734DD91527480FB168A698DBF039FD4D8458A82716B94C03A947DC69F8E400F1A86BE9C31D7D8DCB4F42B5EE20142E30E915299ED3331145CEFAA131939881BBA6753898A46, 'dead', '1', '1', 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-29T20:27:03.864552738Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', '1798576023696285', '1798576024240092', '0', '5', 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('4', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEA99582F3B6A7687A4195E26802E3A7A9296091A481924B07C8776BB2067C0563C6A2E238E39DE52317A17AA9C21D7314A97B341FA58EC64D762F32407FC02D47514295D31A5BAB00D6B28B980B4D97CCCF6CD660806798B9D4584E916E4B2056B24EBEA5209582F12CA68DCDF8D5B442686406F3A7EC3, 'held', '0', '0', '', '', '[]', '0', '1798576024648466', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('5', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E996B68418AC3C70CD77023BDB6979E3FA99F38F9D0EC088475EC1F313BE1A656342B0D2102DAA21D479A6298AB3D95636EEC8D5D459EDD1925DA7CAF29EA0255D036AD1AEB38947AB8C54BAA72651ABCA68C352CE2906EFD9E475D926513DB761AB21A476799CBC9F16FD346B34E2FFB847F29E60F5F499CAFAAD5, 'applying', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798576026118634', '1', NULL, '', '00000000000000000001', NULL);
ALTER TABLE seambus_parked AUTO_INCREMENT = 6;
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', NULL, '2026-12-29 20:27:06.084342', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', NULL, '2026-12-29 20:27:04.114202', '1', '0');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES ('1', '2026-12-29 20:27:06.135366', 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
ALTER TABLE seambus_audit AUTO_INCREMENT = 2;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798576023381716', '0', '{"ignored":{"":false,"note":false,"revision":false}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E3820C306A5B2013D1BE57699A0CCAE32CB673F29C1A268FBF97C4DDAB644530795D868C9890067BD89E0EB730BF034F13D2734DD91527480FB168A698DBF039FD4D8458A82716B94C03A947DC69F8E400F1A86BE9C31D7D8DCB4F42B5EE20142E30E915299ED3331145CEFAA131939881BBA6753898A46, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEA99582F3B6A7687A4195E26802E3A7A9296091A481924B07C8776BB2067C0563C6A2E238E39DE52317A17AA9C21D7314A97B341FA58EC64D762F32407FC02D47514295D31A5BAB00D6B28B980B4D97CCCF6CD660806798B9D4584E916E4B2056B24EBEA5209582F12CA68DCDF8D5B442686406F3A7EC3, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E4B528F9211FEA0819072C83C060D26585B78E3CCA7E16982E39F0344A9BAC4B8ACAC0B677A925F459890F77A7C23C8F205F1850A848F265427D12690B6BF0B3837DE591AB6BDB55AEE4E2AAAD6F77CB469A821D240EEDB6EE9ADD430943832CE3F654DB5C5FD5EAA1BE3324D7901BA58431519F746952CAA, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6A71E9A90F53DAAD3E23CFC082750151CBD9CE971F796271AB8847CAB128596786651753EC8F6C6EAC5D649EEB56EABC8ADB096C9017DD449141686531D57AB5F69F8EC403FD819F2AC0009FF00D59DF8C3B718757804012E578DDCA1EF5AFB64070945414308FB57589106A5E66B835BA0CD7B283AA27FC, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2361F76B9A2D708719B97F4E0DD90F4D13762823CE54BAF3A23B763F4084BBAC64F096EDB3F2CA46DB9B5B75D5DFAE65022C6EE3AF34B0B1C6892953D05262EF97CCF21BAA17860BFA520C8942B897A8BA37F053E0D7AA6807A3917DAE73A34588BBAAFCAAAE54EA8076135BE69E58B90C1E020B562E6B188C2541, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('6', 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E996B68418AC3C70CD77023BDB6979E3FA99F38F9D0EC088475EC1F313BE1A656342B0D2102DAA21D479A6298AB3D95636EEC8D5D459EDD1925DA7CAF29EA0255D036AD1AEB38947AB8C54BAA72651ABCA68C352CE2906EFD9E475D926513DB761AB21A476799CBC9F16FD346B34E2FFB847F29E60F5F499CAFAAD5, '', '2026-12-29 20:27:01.521120', NULL, '2026-12-29 20:27:03.030483', '2026-12-29 20:27:03.030483', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('7', 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0A2908AE35CAD1928A115C4FF6503538B8D6C455C18D308C1EE29B8287D97A93634278DF7295011A6759231A06316464CF28EC1BDABF9E602D9057F044F41EFECA8B334891D37885B7D567343F519C86C3E9F4A38CFA17C61AF2CCEC18F8B0F493CA066CCAEF0D5F77F1860E025A439C6BE8B8E22D61217491, '', '2026-12-29 20:27:06.333350', NULL, '2026-12-29 20:27:07.249526', '2026-12-29 20:27:07.249526', NULL, '1', '', '', '0', '274', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('8', 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6AA12871C424C3FBF260BC84953DEFE7AA7139654B312D8FEA8BC839534F6C1373E22A3A6A0A73F10431B2E001C7B07FD48F9F175E3A0A649DA8CC3836E6F2285C4E635FA5C824D545A0F0D179D5093E65A508673A253623D867FB56AE1D64B77E958CFA3987DBD80231354044C56104CBB4F17915B74AFA222A, '', '2026-12-29 20:27:07.542699', NULL, NULL, NULL, NULL, '0', '', '', '0', '154', '0', NULL);
ALTER TABLE seambus_outbox AUTO_INCREMENT = 9;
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
ALTER TABLE seambus_outbox_audit AUTO_INCREMENT = 1;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0A8ADB3C24AFEDEFDD7FD9C865F8BD70D8C9156F121080793E96E45DA2C242441B34C4949CE2E3DCA2107F71B133224EC8FD1EA9DF07DA79B0DD444B4CFB7D0207BB2F57FD625245A573E559B490B40B09DE4234E7FB2ECEC01CCDB9BB238CA60ED717D673520B85E4AC3E74AF7FCE231C9EFD8E250EE34DDFC90376, '', '2026-12-29 20:27:08.122804', '91', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 2;
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', '1576800000000000000', '1798576039585416');
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '0', 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E3820C306A5B2013D1BE57699A0CCAE32CB673F29C1A268FBF97C4DDAB644530795D868C9890067BD89E0EB730BF034F13D2734DD91527480FB168A698DBF039FD4D8458A82716B94C03A947DC69F8E400F1A86BE9C31D7D8DCB4F42B5EE20142E30E915299ED3331145CEFAA131939881BBA6753898A46, '2026-12-29 20:27:02.861832');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '1', 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEA99582F3B6A7687A4195E26802E3A7A9296091A481924B07C8776BB2067C0563C6A2E238E39DE52317A17AA9C21D7314A97B341FA58EC64D762F32407FC02D47514295D31A5BAB00D6B28B980B4D97CCCF6CD660806798B9D4584E916E4B2056B24EBEA5209582F12CA68DCDF8D5B442686406F3A7EC3, '2026-12-29 20:27:02.861832');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '1', '0', 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-29T20:27:06.33335Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0A2908AE35CAD1928A115C4FF6503538B8D6C455C18D308C1EE29B8287D97A93634278DF7295011A6759231A06316464CF28EC1BDABF9E602D9057F044F41EFECA8B334891D37885B7D567343F519C86C3E9F4A38CFA17C61AF2CCEC18F8B0F493CA066CCAEF0D5F77F1860E025A439C6BE8B8E22D61217491, '2026-12-29 20:27:07.085090');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '0', 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E4B528F9211FEA0819072C83C060D26585B78E3CCA7E16982E39F0344A9BAC4B8ACAC0B677A925F459890F77A7C23C8F205F1850A848F265427D12690B6BF0B3837DE591AB6BDB55AEE4E2AAAD6F77CB469A821D240EEDB6EE9ADD430943832CE3F654DB5C5FD5EAA1BE3324D7901BA58431519F746952CAA, '2026-12-29 20:27:02.861832');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '1', 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6A71E9A90F53DAAD3E23CFC082750151CBD9CE971F796271AB8847CAB128596786651753EC8F6C6EAC5D649EEB56EABC8ADB096C9017DD449141686531D57AB5F69F8EC403FD819F2AC0009FF00D59DF8C3B718757804012E578DDCA1EF5AFB64070945414308FB57589106A5E66B835BA0CD7B283AA27FC, '2026-12-29 20:27:02.861832');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '2', 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2361F76B9A2D708719B97F4E0DD90F4D13762823CE54BAF3A23B763F4084BBAC64F096EDB3F2CA46DB9B5B75D5DFAE65022C6EE3AF34B0B1C6892953D05262EF97CCF21BAA17860BFA520C8942B897A8BA37F053E0D7AA6807A3917DAE73A34588BBAAFCAAAE54EA8076135BE69E58B90C1E020B562E6B188C2541, '2026-12-29 20:27:02.861832');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '3', 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-29T20:27:01.52112Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E996B68418AC3C70CD77023BDB6979E3FA99F38F9D0EC088475EC1F313BE1A656342B0D2102DAA21D479A6298AB3D95636EEC8D5D459EDD1925DA7CAF29EA0255D036AD1AEB38947AB8C54BAA72651ABCA68C352CE2906EFD9E475D926513DB761AB21A476799CBC9F16FD346B34E2FFB847F29E60F5F499CAFAAD5, '2026-12-29 20:27:02.861832');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '0', '2');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '1', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '2', '4');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', '2', '2026-12-29 20:27:06.033782', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '0', '2', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '2', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '3', '0', '', '1');
DELETE FROM seambus_log_members;
