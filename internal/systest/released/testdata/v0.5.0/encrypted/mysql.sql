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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-28 07:00:16.972148');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-28 07:00:17.052238');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-28 07:00:17.104953');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2026-12-28 07:00:17.146006');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2026-12-28 07:00:17.276066');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2026-12-28 07:00:17.288126');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2026-12-28 07:00:17.300156');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2026-12-28 07:00:17.304553');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2026-12-28 07:00:17.309467');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2026-12-28 07:00:17.316618');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2026-12-28 07:00:17.318409');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2026-12-28 07:00:17.345201');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2026-12-28 07:00:17.351796');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2026-12-28 07:00:17.354057');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2026-12-28 07:00:17.356448');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2026-12-28 07:00:17.388212');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2026-12-28 07:00:17.402664');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2026-12-28 07:00:17.443822');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2026-12-28 07:00:17.488262');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2026-12-28 07:00:16.808358');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2026-12-28 07:00:16.827478');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-28 07:00:16.852678');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2026-12-28 07:00:16.871823');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2026-12-28 07:00:16.874892');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2026-12-28 07:00:16.878741');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2026-12-28 07:00:16.880717');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2026-12-28 07:00:16.882475');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', '2026-12-28 07:00:17.608904', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('2', 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', '2026-12-28 07:00:17.612439', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('4', 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', '2026-12-28 07:00:17.625392', '1', '0', '0', NULL);
ALTER TABLE seambus_inbox AUTO_INCREMENT = 7;
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', '2');
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('2', 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E023F54ED24BDC8B9EBB10848429C82CC7646591837B6BDE37267E6CC37FFE86323049E1A912032B0D5F79AAE5AFA18B583BF75CBE599D446C173501E532FCC01F54A86B4F99AD6781C73BF9E62BB73DFCB1504031783C22A87EFFC628CA56BBA570E2B65A20E8991804F63F5D519DA75A699E047B1319186, 'stale', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798441217629232', '1', NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('3', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFCD3A5F3CDAEF1DFB93FE99D852880A69617E28ED35FFF8C96E34D7CFA02B05D2A1AA122A075D1EFBF85F957C6A0724899641754940A840951521F34439FC11D057D2F9B216440AFCBB10D2F53A0DD674633FB18DF64BD30D4831863D53D25FFA67D24A6356811815C3F363BEA582A804770C574F22551, 'dead', '1', '1', 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-28T07:00:17.625206604Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', '1798441217608458', '1798441217630264', '0', '4', 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('4', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E55C7F6B1F5B25E5E8C7872D3C649F888AB492A6F4955A1A133C94C909D3F478AB5EE1A61C27482E8389B8A6D2935BF8E3B292D655BE96426FD6CADADD6C7A0C3C1BE4AD3C1F35FF85E52E4AA0B20E580B87D30779233CC490B2D559B564C499BA493AE4E523417C83C0966745A93605EA501F98646ECC9, 'held', '0', '0', '', '', '[]', '0', '1798441217635489', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('5', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EB4D0EB09D16D4541EEE52F87283D9E3E5D9B135029EACA8B58E34D26AD60EDF368CDDF159F77286D69676D3BCA3E83074348AC0885DBD3AE52C1AD47DB1F39297B938063364583AB539E00BBAEE8F326028E829F94BCBAA98C718D3BB9AA00BA026F2552463F2DCA90AF96670D28FCA017F9B305362806E5B75997, 'applying', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798441218641729', '1', NULL, '', '00000000000000000001', NULL);
ALTER TABLE seambus_parked AUTO_INCREMENT = 6;
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', NULL, '2026-12-28 07:00:18.640978', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', NULL, '2026-12-28 07:00:17.628921', '1', '0');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES ('1', '2026-12-28 07:00:18.644003', 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
ALTER TABLE seambus_audit AUTO_INCREMENT = 2;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798441217589801', '0', '{"ignored":{"":false,"note":false,"revision":false}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFCD3A5F3CDAEF1DFB93FE99D852880A69617E28ED35FFF8C96E34D7CFA02B05D2A1AA122A075D1EFBF85F957C6A0724899641754940A840951521F34439FC11D057D2F9B216440AFCBB10D2F53A0DD674633FB18DF64BD30D4831863D53D25FFA67D24A6356811815C3F363BEA582A804770C574F22551, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E55C7F6B1F5B25E5E8C7872D3C649F888AB492A6F4955A1A133C94C909D3F478AB5EE1A61C27482E8389B8A6D2935BF8E3B292D655BE96426FD6CADADD6C7A0C3C1BE4AD3C1F35FF85E52E4AA0B20E580B87D30779233CC490B2D559B564C499BA493AE4E523417C83C0966745A93605EA501F98646ECC9, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E08589D9CA86FB5D6D8711C2E7AF63F48A33B0391B395D4CDA70EFA95E3207AB04E5DCD887DA8E49E53B14432AF8F8756839462E3F35A671D7D3F759D163EFCB03A3F5CE169E007FED40F62BC7AE8A91C58E9A0118DBED01459257F397656B03AB91A0CF5829FD3927BDF8D69A921427E3B0E81371F52A788, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E023F54ED24BDC8B9EBB10848429C82CC7646591837B6BDE37267E6CC37FFE86323049E1A912032B0D5F79AAE5AFA18B583BF75CBE599D446C173501E532FCC01F54A86B4F99AD6781C73BF9E62BB73DFCB1504031783C22A87EFFC628CA56BBA570E2B65A20E8991804F63F5D519DA75A699E047B1319186, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE00FA9AD946AE1DA6A453E0BB5E7ED9EBC6114C412CB458E83ED1AD4A8AE38E1239238949E7099F5342A0D3E775B56BC13A5D0C51E99597158FE46DA165F403853EE2B4D8DC3D8492B632A5F614AEC9DD643E169D78C655F1DD86198CA59AEDC6987BF9EC736B8390FBEB7F187A827E3E8A3122490900D11E98BD6, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('6', 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EB4D0EB09D16D4541EEE52F87283D9E3E5D9B135029EACA8B58E34D26AD60EDF368CDDF159F77286D69676D3BCA3E83074348AC0885DBD3AE52C1AD47DB1F39297B938063364583AB539E00BBAEE8F326028E829F94BCBAA98C718D3BB9AA00BA026F2552463F2DCA90AF96670D28FCA017F9B305362806E5B75997, '', '2026-12-28 07:00:17.520518', NULL, '2026-12-28 07:00:17.562013', '2026-12-28 07:00:17.562013', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('7', 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEE2ABBD763166C33DAF66405A20484837CED0372A6003B09D0B3300B680159E7CB587909FDCD32D541847E35C9B2B4AD650DF6A11FE50448211A5BCAD52E807D540DA11789E87C2DE7AD072DDB8DE4071B30999C8E59BFEAA5C665E226B87A9205AD3A5A428E50694973DC92A7A336BAA90A84B93E9E5D5C46, '', '2026-12-28 07:00:18.660576', NULL, '2026-12-28 07:00:18.685706', '2026-12-28 07:00:18.685706', NULL, '1', '', '', '0', '274', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('8', 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E91E74CC92C53B96D04930CF2F1894B69507C561E64618E2054F77E3AE7DB0CD34B5AD583F73B771BC692BBF0880D5806B2071473710EE3381C64F9CBE6396715457E81E6047B7FF42070DFD0B3CC32F2B08222FF4C0AC928AF2BD02B08A1CB834C1EF8E295379B29EAEEA991DD10AC993D4C4ADBE0838B417879, '', '2026-12-28 07:00:18.708261', NULL, NULL, NULL, NULL, '0', '', '', '0', '154', '0', NULL);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E898E63546F68ECD519621F3B2AC7B829AEE23B9C0EA107A18B4733FC432425616770A071F751B25C44E6BE40A4FC861EF03E817C3615F28A420459E8D129CF9CBD7ED16DDBC53074FC6D29C048F4386F8FFCCB281A02BF2F1040BBEC3849E6039414FF00DBC5F2BDF15EBACA6533C4105C742A219BDF9CD737D062C0, '', '2026-12-28 07:00:18.708853', '91', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 2;
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', '1576800000000000000', '1798441231670800');
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '0', 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFCD3A5F3CDAEF1DFB93FE99D852880A69617E28ED35FFF8C96E34D7CFA02B05D2A1AA122A075D1EFBF85F957C6A0724899641754940A840951521F34439FC11D057D2F9B216440AFCBB10D2F53A0DD674633FB18DF64BD30D4831863D53D25FFA67D24A6356811815C3F363BEA582A804770C574F22551, '2026-12-28 07:00:17.553903');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '1', 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E55C7F6B1F5B25E5E8C7872D3C649F888AB492A6F4955A1A133C94C909D3F478AB5EE1A61C27482E8389B8A6D2935BF8E3B292D655BE96426FD6CADADD6C7A0C3C1BE4AD3C1F35FF85E52E4AA0B20E580B87D30779233CC490B2D559B564C499BA493AE4E523417C83C0966745A93605EA501F98646ECC9, '2026-12-28 07:00:17.553903');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '1', '0', 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-28T07:00:18.660576Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EEE2ABBD763166C33DAF66405A20484837CED0372A6003B09D0B3300B680159E7CB587909FDCD32D541847E35C9B2B4AD650DF6A11FE50448211A5BCAD52E807D540DA11789E87C2DE7AD072DDB8DE4071B30999C8E59BFEAA5C665E226B87A9205AD3A5A428E50694973DC92A7A336BAA90A84B93E9E5D5C46, '2026-12-28 07:00:18.678092');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '0', 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E08589D9CA86FB5D6D8711C2E7AF63F48A33B0391B395D4CDA70EFA95E3207AB04E5DCD887DA8E49E53B14432AF8F8756839462E3F35A671D7D3F759D163EFCB03A3F5CE169E007FED40F62BC7AE8A91C58E9A0118DBED01459257F397656B03AB91A0CF5829FD3927BDF8D69A921427E3B0E81371F52A788, '2026-12-28 07:00:17.553903');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '1', 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E023F54ED24BDC8B9EBB10848429C82CC7646591837B6BDE37267E6CC37FFE86323049E1A912032B0D5F79AAE5AFA18B583BF75CBE599D446C173501E532FCC01F54A86B4F99AD6781C73BF9E62BB73DFCB1504031783C22A87EFFC628CA56BBA570E2B65A20E8991804F63F5D519DA75A699E047B1319186, '2026-12-28 07:00:17.553903');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '2', 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EE00FA9AD946AE1DA6A453E0BB5E7ED9EBC6114C412CB458E83ED1AD4A8AE38E1239238949E7099F5342A0D3E775B56BC13A5D0C51E99597158FE46DA165F403853EE2B4D8DC3D8492B632A5F614AEC9DD643E169D78C655F1DD86198CA59AEDC6987BF9EC736B8390FBEB7F187A827E3E8A3122490900D11E98BD6, '2026-12-28 07:00:17.553903');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '3', 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-28T07:00:17.520518Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EB4D0EB09D16D4541EEE52F87283D9E3E5D9B135029EACA8B58E34D26AD60EDF368CDDF159F77286D69676D3BCA3E83074348AC0885DBD3AE52C1AD47DB1F39297B938063364583AB539E00BBAEE8F326028E829F94BCBAA98C718D3BB9AA00BA026F2552463F2DCA90AF96670D28FCA017F9B305362806E5B75997, '2026-12-28 07:00:17.553903');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '0', '2');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '1', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '2', '4');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', '2', '2026-12-28 07:00:18.631673', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '0', '2', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '2', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '3', '0', '', '1');
DELETE FROM seambus_log_members;
