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
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND index_name = 'seambus_inbox_key'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD KEY seambus_inbox_key (partition_key, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND index_name = 'seambus_parked_lists'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD KEY seambus_parked_lists (grp, topic, state, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_audit' AND index_name = 'seambus_audit_key'), 'DO 0', 'ALTER TABLE seambus_audit
	ADD KEY seambus_audit_key (partition_key, seq)');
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
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_outbox' AND index_name = 'seambus_outbox_key'), 'DO 0', 'ALTER TABLE seambus_outbox
	ADD KEY seambus_outbox_key (partition_key, seq), ADD KEY seambus_outbox_topic (state, topic, published_at)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2027-01-08 17:00:27.608493');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2027-01-08 17:00:27.689328');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2027-01-08 17:00:27.742224');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2027-01-08 17:00:27.784404');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2027-01-08 17:00:27.940649');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2027-01-08 17:00:27.964646');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2027-01-08 17:00:27.995151');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2027-01-08 17:00:28.044444');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2027-01-08 17:00:28.096969');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2027-01-08 17:00:28.128521');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2027-01-08 17:00:28.144765');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2027-01-08 17:00:28.200492');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2027-01-08 17:00:28.236234');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2027-01-08 17:00:28.251991');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2027-01-08 17:00:28.269885');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2027-01-08 17:00:28.311652');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2027-01-08 17:00:28.319643');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2027-01-08 17:00:28.345686');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2027-01-08 17:00:28.395098');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '20', '0020_keys', '2027-01-08 17:00:28.426349');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '21', '0021_searches', '2027-01-08 17:00:28.456128');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2027-01-08 17:00:26.874952');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2027-01-08 17:00:26.911048');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2027-01-08 17:00:27.064874');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2027-01-08 17:00:27.306017');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2027-01-08 17:00:27.350123');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2027-01-08 17:00:27.411876');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2027-01-08 17:00:27.425819');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2027-01-08 17:00:27.438948');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '7', '0007_searches', '2027-01-08 17:00:27.475818');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'search', 'orders', 'past-1', 'orders', 'past', '2027-01-08 17:00:28.811183', '0', '10000002', '8088923055', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('2', 'search', 'orders', 'past-2', 'orders', 'past', '2027-01-08 17:00:29.075056', '0', '10000003', '7898170166', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('3', 'mail', 'orders', 'past-5', 'orders', 'past', '2027-01-08 17:00:30.249983', '0', '0', '7191743091', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('4', 'mail', 'orders', 'b-1', 'orders', 'b', '2027-01-08 17:00:30.254808', '0', '0', '6697652649', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('5', 'mail', 'orders', 'a-1', 'orders', 'a', '2027-01-08 17:00:30.245356', '0', '0', '6821584256', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('8', 'mail', 'orders', 'a-2', 'orders', 'a', '2027-01-08 17:00:30.275050', '0', '0', '7021180185', NULL);
ALTER TABLE seambus_inbox AUTO_INCREMENT = 9;
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'a', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'b', '1');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('mail', 'orders', 'past', '5');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('search', 'orders', 'past', '2');
DELETE FROM seambus_attempts;
INSERT INTO seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at) VALUES ('mail', 'orders1c168adb00d208e4', 'crash-1', '1', '[]', '2027-01-08 17:00:32.517649', '2027-01-08 17:00:32.517649');
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000002', 'mail', 'orders', 'dead', 'orders', 'dead-1', 'order.step', 'orders/mail', 'dead-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2027-01-08T17:00:29.111495044Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"dead","n":1}', 'dead', '1', '1', 'permanent', 'no address in step 1', '[{"attempt":1,"time":"2027-01-08T17:00:30.263042159Z","node":"host/1","class":"permanent","reason":"no address in step 1"}]', '1799427630236948', '1799427630305469', '0', '8', 'd786517b765c9cfe', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000003', 'search', 'orders', 'a', 'orders', 'a-1', 'order.step', '', 'a-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"a-1","ce_id":"a-1","ce_partitionkey":"a","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"a","ce_time":"2027-01-08T17:00:29.111443417Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"a","n":1}', 'held', '0', '0', '', '', '[]', '0', '1799427631346899', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000004', 'search', 'orders', 'past', 'orders', 'past-5', 'order.step', '', 'past-5', '{"ce_aggregateversion":"00000000000000000005","ce_correlationid":"past-5","ce_id":"past-5","ce_partitionkey":"past","ce_sequence":"00000000000000000005","ce_source":"orders","ce_specversion":"1.0","ce_subject":"past","ce_time":"2027-01-08T17:00:29.11149831Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"past","n":5}', 'held', '0', '0', '', '', '[]', '0', '1799427631370618', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000005', 'search', 'orders', 'b', 'orders', 'b-1', 'order.step', '', 'b-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"b-1","ce_id":"b-1","ce_partitionkey":"b","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"b","ce_time":"2027-01-08T17:00:29.111487931Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"b","n":1}', 'held', '0', '0', '', '', '[]', '0', '1799427631388510', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000006', 'search', 'orders', 'dead', 'orders', 'dead-1', 'order.step', '', 'dead-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2027-01-08T17:00:29.111495044Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"dead","n":1}', 'held', '0', '0', '', '', '[]', '0', '1799427631406827', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1010000007', 'search', 'orders', 'a', 'orders', 'a-2', 'order.step', '', 'a-2', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"a-2","ce_id":"a-2","ce_partitionkey":"a","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"a","ce_time":"2027-01-08T17:00:29.111483282Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"a","n":2}', 'held', '0', '0', '', '', '[]', '0', '1799427631406708', '0', NULL, '', '', NULL);
ALTER TABLE seambus_parked AUTO_INCREMENT = 1010000008;
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('mail', 'orders', 'dead', 'held', NULL, '2027-01-08 17:00:30.272444', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('search', 'orders', '', 'replay', '2027-01-08 17:00:33.300753', '2027-01-08 17:00:28.664388', '0', '1010000001');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('search', 'orders', 'a', 'held', NULL, '2027-01-08 17:00:31.344838', '1', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('search', 'orders', 'b', 'held', NULL, '2027-01-08 17:00:31.385971', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('search', 'orders', 'dead', 'held', NULL, '2027-01-08 17:00:31.394572', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('search', 'orders', 'past', 'held', NULL, '2027-01-08 17:00:31.364105', '0', '0');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES ('1', '2027-01-08 17:00:32.516268', 'bob', 'the mail server moves', 'pause', 'mail', 'orders', '', '', '', '');
ALTER TABLE seambus_audit AUTO_INCREMENT = 2;
DELETE FROM seambus_notes;
INSERT INTO seambus_notes (cause, who, note, link, at) VALUES ('d786517b765c9cfe', 'ann', 'I am on it', 'https://tickets.example/7', '2027-01-08 17:00:32.511662');
DELETE FROM seambus_pauses;
INSERT INTO seambus_pauses (grp, topic, who, why, at) VALUES ('mail', 'orders', 'bob', 'the mail server moves', '2027-01-08 17:00:32.515425');
DELETE FROM seambus_backfills;
INSERT INTO seambus_backfills (grp, topic, first_seq, next_seq, position, events, began_at, finished_at, earlier_seq) VALUES ('search', 'orders', '10000002', '10000004', 'since 0, row 2 of 5, outbox 1799427627064874, 2 left from 222627688788344', '2', '1799427628647816', '0', '0');
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('mail', 'orders', '1577404800000000000', '0', '1576800000000000000', '0', '0', '0', '1799427630230481', '0', '{"ignored":{"":false,"order.step":false},"broker":"sql","reading":{"reached":1799427632390448}}', '1576800000000000000');
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('search', 'orders', '1577404800000000000', '0', '1576800000000000000', '0', '0', '0', '1799427628692075', '0', '{"ignored":{"":false,"order.step":false},"broker":"sql","reading":{"reached":1799427632376223}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
INSERT INTO seambus_past_keys (grp, topic, partition_key, source, stale_before, version) VALUES ('search', 'orders', '', '', '1799427629056776', NULL);
INSERT INTO seambus_past_keys (grp, topic, partition_key, source, stale_before, version) VALUES ('search', 'orders', 'past', 'orders', '222627628802741', NULL);
DELETE FROM seambus_rates;
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('adc7330b5de0e4980cf9f0d6d3c85663/failing', '4', '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('fdd6ddde1eed6456adb01e9ae7904da4/failing', '2', '{}');
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'past-1', 'orders', 'orders', 'order.step', '', 'application/json', 'past', '1', '{"key":"past","n":1}', '', '2027-01-08 17:00:28.530339', NULL, '2027-01-08 17:00:28.610246', '2027-01-08 17:00:28.610246', NULL, '1', '', '', '0', '340', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'past-2', 'orders', 'orders', 'order.step', '', 'application/json', 'past', '2', '{"key":"past","n":2}', '', '2027-01-08 17:00:28.530339', NULL, '2027-01-08 17:00:28.610246', '2027-01-08 17:00:28.610246', NULL, '1', '', '', '0', '340', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'past-3', 'orders', 'orders', 'order.step', '', 'application/json', 'past', '3', '{"key":"past","n":3}', '', '2027-01-08 17:00:28.530339', NULL, '2027-01-08 17:00:28.610246', '2027-01-08 17:00:28.610246', NULL, '1', '', '', '0', '340', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'past-4', 'orders', 'orders', 'order.step', '', 'application/json', 'past', '4', '{"key":"past","n":4}', '', '2027-01-08 17:00:28.530339', NULL, '2027-01-08 17:00:28.610246', '2027-01-08 17:00:28.610246', NULL, '1', '', '', '0', '340', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'past-1', 'returns', 'returns', 'order.step', '', 'application/json', 'past', '1', '{"key":"past","n":1}', '', '2027-01-08 17:00:28.531425', NULL, '2027-01-08 17:00:28.610246', '2027-01-08 17:00:28.610246', NULL, '1', '', '', '0', '340', '3', NULL);
ALTER TABLE seambus_outbox AUTO_INCREMENT = 6;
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
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('operator', '0');
INSERT INTO seambus_outbox_locks (name, changes) VALUES ('sweep', '0');
DELETE FROM seambus_outbox_audit;
ALTER TABLE seambus_outbox_audit AUTO_INCREMENT = 1;
DELETE FROM seambus_outbox_scheduled;
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', 'due-1', 'orders', 'orders', 'order.step', '', 'application/json', 'due', NULL, '{"key":"due","n":1}', '', '2027-01-08 17:00:32.526649', '992', '1799427637523099');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('2', 'due-2', 'orders', 'orders', 'order.step', '', 'application/json', 'due', NULL, '{"key":"due","n":2}', '', '2027-01-08 17:00:32.526649', '992', '1799427637523099');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('3', 'cancelled-1', 'orders', 'orders', 'order.step', '', 'application/json', 'cancelled', NULL, '{"key":"cancelled","n":1}', '', '2027-01-08 17:00:32.526649', '836', '1799427637523099');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('4', 'cancelled-2', 'orders', 'orders', 'order.step', '', 'application/json', 'cancelled', NULL, '{"key":"cancelled","n":2}', '', '2027-01-08 17:00:32.532968', '836', '32472241445000000');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('5', 'cancelled-3', 'orders', 'orders', 'order.step', '', 'application/json', 'cancelled', NULL, '{"key":"cancelled","n":3}', '', '2027-01-08 17:00:32.532968', '836', '32472241445000000');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('6', 'later-1', 'orders', 'orders', 'order.step', '', 'application/json', 'later', NULL, '{"key":"later","n":1}', '', '2027-01-08 17:00:32.532968', '205', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 7;
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', '1576800000000000000', '1799427641589432');
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '0', 'a-1', 'a', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"a-1","ce_id":"a-1","ce_partitionkey":"a","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"a","ce_time":"2027-01-08T17:00:29.111443417Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"a","n":1}', '2027-01-08 17:00:29.113271');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '1', 'a-2', 'a', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"a-2","ce_id":"a-2","ce_partitionkey":"a","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"a","ce_time":"2027-01-08T17:00:29.111483282Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"a","n":2}', '2027-01-08 17:00:29.113271');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '2', 'b-1', 'b', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"b-1","ce_id":"b-1","ce_partitionkey":"b","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"b","ce_time":"2027-01-08T17:00:29.111487931Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"b","n":1}', '2027-01-08 17:00:29.113271');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '3', 'dead-1', 'dead', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_sequence":"00000000000000000001","ce_source":"orders","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2027-01-08T17:00:29.111495044Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"dead","n":1}', '2027-01-08 17:00:29.113271');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '4', 'a-3', 'a', '{"ce_aggregateversion":"00000000000000000003","ce_correlationid":"a-3","ce_id":"a-3","ce_partitionkey":"a","ce_sequence":"00000000000000000003","ce_source":"orders","ce_specversion":"1.0","ce_subject":"a","ce_time":"2027-01-08T17:00:32.443650184Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"a","n":3}', '2027-01-08 17:00:32.486597');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '0', '5', 'b-2', 'b', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"b-2","ce_id":"b-2","ce_partitionkey":"b","ce_sequence":"00000000000000000002","ce_source":"orders","ce_specversion":"1.0","ce_subject":"b","ce_time":"2027-01-08T17:00:32.443710337Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"b","n":2}', '2027-01-08 17:00:32.486597');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('orders', '2', '0', 'past-5', 'past', '{"ce_aggregateversion":"00000000000000000005","ce_correlationid":"past-5","ce_id":"past-5","ce_partitionkey":"past","ce_sequence":"00000000000000000005","ce_source":"orders","ce_specversion":"1.0","ce_subject":"past","ce_time":"2027-01-08T17:00:29.11149831Z","ce_type":"order.step","content-type":"application/json"}', '{"key":"past","n":5}', '2027-01-08 17:00:29.113271');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('orders', '0', '6');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('orders', '1', '0');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('orders', '2', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('orders', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('orders', 'ledger', '2', '2027-01-08 17:00:30.166634', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('orders', 'mail', '2', '2027-01-08 17:00:31.242074', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('orders', 'search', '4', '2027-01-08 17:00:32.415807', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'ledger', '0', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'ledger', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'ledger', '2', '1', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'ledger', '3', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'mail', '0', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'mail', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'mail', '2', '1', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'mail', '3', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'search', '0', '4', '', '2');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'search', '1', '0', '', '2');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'search', '2', '1', '', '2');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('orders', 'search', '3', '0', '', '2');
DELETE FROM seambus_log_members;
