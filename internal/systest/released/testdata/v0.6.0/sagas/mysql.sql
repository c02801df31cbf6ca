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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-29 20:26:31.489325');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-29 20:26:31.884441');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-29 20:26:32.199212');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2026-12-29 20:26:32.452768');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2026-12-29 20:26:33.177334');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2026-12-29 20:26:33.271410');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2026-12-29 20:26:33.421351');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2026-12-29 20:26:33.665862');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2026-12-29 20:26:33.895159');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2026-12-29 20:26:34.089993');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2026-12-29 20:26:34.198841');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2026-12-29 20:26:34.477739');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2026-12-29 20:26:34.698354');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2026-12-29 20:26:34.793376');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2026-12-29 20:26:34.871287');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2026-12-29 20:26:35.010984');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2026-12-29 20:26:35.069317');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2026-12-29 20:26:35.309313');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2026-12-29 20:26:35.635530');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2026-12-29 20:26:29.057346');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2026-12-29 20:26:29.267833');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-29 20:26:29.972838');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2026-12-29 20:26:30.181749');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2026-12-29 20:26:30.310770');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2026-12-29 20:26:30.478738');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2026-12-29 20:26:30.557438');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2026-12-29 20:26:30.665962');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'checkout', 'carts', 'due-1', 'carts', 'due', '2026-12-29 20:26:36.699719', '0', '0', '6481654048', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('2', 'checkout', 'carts', 'done-1', 'carts', 'done', '2026-12-29 20:26:36.712498', '0', '0', '6643436251', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('3', 'checkout', 'carts', 'open-1', 'carts', 'open', '2026-12-29 20:26:36.722659', '0', '0', '8369015461', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('4', 'checkout', 'carts', 'overdue-1', 'carts', 'overdue', '2026-12-29 20:26:36.753608', '0', '0', '4399145595', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('5', 'checkout', 'payments', 'done-2', 'payments', 'done', '2026-12-29 20:26:38.353941', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('6', 'checkout', 'payments', 'early-2', 'payments', 'early', '2026-12-29 20:26:38.390124', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('7', 'checkout', 'carts', 'done-3', 'carts', 'done', '2026-12-29 20:26:40.034134', '0', '0', '7193229877', NULL);
ALTER TABLE seambus_inbox AUTO_INCREMENT = 8;
DELETE FROM seambus_versions;
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
ALTER TABLE seambus_parked AUTO_INCREMENT = 1;
DELETE FROM seambus_held;
DELETE FROM seambus_audit;
ALTER TABLE seambus_audit AUTO_INCREMENT = 1;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'carts', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798575996692939', '0', '{"ignored":{"":false,"note":false}}', '1576800000000000000');
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'checkout-deadlines', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798575996781515', '0', '{"ignored":{"":false,"seambus.saga.deadline":false}}', '1576800000000000000');
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'payments', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798575996752755', '0', '{"ignored":{"":false,"note":false}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('done', 'checkout', 'finished', '{"steps":["start","payment"]}', '{"skipped":[{"topic":"carts","type":"note","eventId":"done-3","reason":"came after the end","at":"2026-12-29T20:26:40.053917383Z"}],"recorded":{"seed":"151-iGep7AiV46Xb0jGY"}}', '2026-12-29 20:26:36.781770', '2026-12-29 20:26:40.058364', '2076-12-16 20:26:40.058364');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('due', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2c37b-bf69-787a-8634-f5d5f93c8a40","cause":"due-1","correlation":"due-1"}},"recorded":{"seed":"SfJfv4uv4GVWeY8e5OmC"}}', '2026-12-29 20:26:36.765954', '2026-12-29 20:26:36.833716', '2026-12-30 20:26:36.765954');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('early', 'checkout', 'waiting', 'null', '{"early":[{"topic":"payments","envelope":{"ID":"early-2","Source":"payments","Type":"note","Subject":"early","Time":"2026-12-29T20:26:37.688336799Z","ContentType":"application/vnd.seambus.encrypted","SchemaVersion":"","PartitionKey":"early","CorrelationID":"early-2","CausationID":"","Version":0,"HasVersion":false,"Metadata":{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-29T20:26:37.688336799Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"},"Data":"B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbtOs50tdoqUwYs0qqbvacoaUi3H6DF3BIxTHgRdS3H5RLZCT95sE6fm56j1WsLh7ux9+KFCw9gHPJuVFgaM/7XBMVO9oMNi1MXcohBd3IAHYdec2S+rI9r12XKdzUDgykbq4Jk8I3YN89bmRYzTJh3PG93jLMxIAoQ=="}}],"expiry":1576800000000000000}', '2026-12-29 20:26:38.413037', '2026-12-29 20:26:38.432197', '2026-12-30 20:26:38.413037');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('open', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2c37b-bf9d-79c1-8f61-ae9c48042ae2","cause":"open-1","correlation":"open-1"}},"recorded":{"seed":"KdOVZZ3GDbHlr7CxFqyg"}}', '2026-12-29 20:26:36.773827', '2026-12-29 20:26:36.879592', '2026-12-30 20:26:36.773827');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('overdue', 'checkout', 'open', '{"steps":["start"]}', '{"deadlines":{"payment":{"at":"1999-01-02T03:04:05Z","token":"01a2c37b-bf9d-779a-9374-ea1b06370636","cause":"overdue-1","correlation":"overdue-1"}},"recorded":{"seed":"SB---8a_yBpXxO2ZbRJo"}}', '2026-12-29 20:26:36.773913', '2026-12-29 20:26:36.880597', '2026-12-30 20:26:36.773913');
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', '7464bf63-f26b-8d28-b4dd-f057757a5a08', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'overdue', NULL, '{"id":"overdue","name":"payment","token":"01a2c37b-bf9d-779a-9374-ea1b06370636","at":"1999-01-02T03:04:05Z"}', '{"ce_causationid":"overdue-1","ce_correlationid":"overdue-1"}', '2026-12-29 20:26:36.855044', NULL, NULL, NULL, NULL, '0', '', '', '0', '266', '0', NULL);
ALTER TABLE seambus_outbox AUTO_INCREMENT = 2;
DELETE FROM seambus_outbox_leases;
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('0', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('1', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('2', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('3', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('4', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('5', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('6', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('7', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('8', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('9', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('10', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('11', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('12', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('13', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('14', '', '0', NULL);
INSERT INTO seambus_outbox_leases (range_id, owner, token, expires_at) VALUES ('15', '', '0', NULL);
DELETE FROM seambus_outbox_relays;
DELETE FROM seambus_outbox_locks;
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', '0');
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('sweep', '0');
DELETE FROM seambus_outbox_audit;
ALTER TABLE seambus_outbox_audit AUTO_INCREMENT = 1;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('-2594709646747209861', 'EM7O5WOFNS4ITOVWAYLGZZDFHD', '', '', '', '', 'application/json', '', NULL, '', '', '2026-12-29 20:26:38.432710', '-1', '255169340798432710');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', '846aa9c9-fe4a-8e7f-bd9c-3514396bddba', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'due', NULL, '{"id":"due","name":"payment","token":"01a2c37b-bf69-787a-8634-f5d5f93c8a40","at":"2999-01-02T03:04:05Z"}', '{"ce_causationid":"due-1","ce_correlationid":"due-1"}', '2026-12-29 20:26:36.781688', '992', '32472241445000000');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('3', 'd7d395e5-3ee4-8ff3-9755-245f524bc20c', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'open', NULL, '{"id":"open","name":"payment","token":"01a2c37b-bf9d-79c1-8f61-ae9c48042ae2","at":"2999-01-02T03:04:05Z"}', '{"ce_causationid":"open-1","ce_correlationid":"open-1"}', '2026-12-29 20:26:36.846754', '420', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 4;
DELETE FROM seambus_outbox_retentions;
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '0', 'open-1', 'open', '{"ce_correlationid":"open-1","ce_id":"open-1","ce_partitionkey":"open","ce_source":"carts","ce_specversion":"1.0","ce_subject":"open","ce_time":"2026-12-29T20:26:35.881159959Z","ce_type":"note","content-type":"application/json"}', '{"key":"open","n":1}', '2026-12-29 20:26:36.043047');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '1', 'due-1', 'due', '{"ce_correlationid":"due-1","ce_id":"due-1","ce_partitionkey":"due","ce_source":"carts","ce_specversion":"1.0","ce_subject":"due","ce_time":"2026-12-29T20:26:35.881203121Z","ce_type":"note","content-type":"application/json"}', '{"key":"due","n":1}', '2026-12-29 20:26:36.043047');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '2', 'overdue-1', 'overdue', '{"ce_correlationid":"overdue-1","ce_id":"overdue-1","ce_partitionkey":"overdue","ce_source":"carts","ce_specversion":"1.0","ce_subject":"overdue","ce_time":"2026-12-29T20:26:35.881233965Z","ce_type":"note","content-type":"application/json"}', '{"key":"overdue","n":1}', '2026-12-29 20:26:36.043047');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '1', '0', 'done-1', 'done', '{"ce_correlationid":"done-1","ce_id":"done-1","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-29T20:26:35.881242975Z","ce_type":"note","content-type":"application/json"}', '{"key":"done","n":1}', '2026-12-29 20:26:36.043047');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '1', '1', 'done-3', 'done', '{"ce_correlationid":"done-3","ce_id":"done-3","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-29T20:26:39.453458839Z","ce_type":"note","content-type":"application/json"}', '{"key":"done","n":3}', '2026-12-29 20:26:39.569342');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', '1', '0', 'done-2', 'done', '{"ce_correlationid":"done-2","ce_id":"done-2","ce_partitionkey":"done","ce_source":"payments","ce_specversion":"1.0","ce_subject":"done","ce_time":"2026-12-29T20:26:37.688466543Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E9CB5B9FF425280F05F411E4B364DCE22B34559B7FDE57A18F25877F9D044F32E29CF0FDDD8077FAF71B4521DA7D8CA278A289B7EAEE3F620FA7C78E73A769A51ACBF893C64B13C2EDC18B780B0FC3599CD74899A877C8DDF5346D2C215E12752D9EBD52D02F96A87683D3E3A30A087FAD7F46DE79BE23E, '2026-12-29 20:26:37.742870');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', '2', '0', 'early-2', 'early', '{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2026-12-29T20:26:37.688336799Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6ED3ACE74B5DA2A53062CD2AA9BBDA7286948B71FA0C5DC12314C7811752DC7E512D9093F79B04E9F9B9EA3D56B0B87BBB1F7E2850B0F601CF26E54581A33FED704C54EF6830D8B53177288417772001D875E7364BEAC8F6BD765CA77350383291BAB8264F08DD837CF5B9916334C98773C6F778CB331200A1, '2026-12-29 20:26:37.742870');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', '0', '3');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', '1', '2');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', '2', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('carts', '3', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', '0', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', '1', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', '2', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('checkout-deadlines', '3', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', '0', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', '1', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', '2', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('payments', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('carts', 'checkout', '6', '2026-12-29 20:26:41.037720', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('checkout-deadlines', 'checkout', '6', '2026-12-29 20:26:41.037849', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('payments', 'checkout', '6', '2026-12-29 20:26:41.037334', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', '0', '3', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', '1', '2', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', '2', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('carts', 'checkout', '3', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', '0', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', '1', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', '2', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('checkout-deadlines', 'checkout', '3', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', '0', '0', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', '1', '1', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', '2', '1', '', '3');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('payments', 'checkout', '3', '0', '', '3');
DELETE FROM seambus_log_members;
