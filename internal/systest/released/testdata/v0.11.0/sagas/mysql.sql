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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2027-01-08 16:58:58.361069');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2027-01-08 16:58:58.494288');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2027-01-08 16:58:58.533087');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2027-01-08 16:58:58.554141');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2027-01-08 16:58:58.644575');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2027-01-08 16:58:58.656720');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2027-01-08 16:58:58.668070');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2027-01-08 16:58:58.716117');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2027-01-08 16:58:58.739029');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2027-01-08 16:58:58.771962');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2027-01-08 16:58:58.789014');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2027-01-08 16:58:58.832333');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2027-01-08 16:58:58.846065');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2027-01-08 16:58:58.864803');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2027-01-08 16:58:58.896965');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2027-01-08 16:58:58.928518');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2027-01-08 16:58:58.948177');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2027-01-08 16:58:58.963963');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2027-01-08 16:58:58.994346');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '20', '0020_keys', '2027-01-08 16:58:59.013431');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '21', '0021_searches', '2027-01-08 16:58:59.075572');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2027-01-08 16:58:57.901475');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2027-01-08 16:58:57.917642');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2027-01-08 16:58:58.026834');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2027-01-08 16:58:58.050824');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2027-01-08 16:58:58.072207');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2027-01-08 16:58:58.108663');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2027-01-08 16:58:58.128843');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2027-01-08 16:58:58.134274');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '7', '0007_searches', '2027-01-08 16:58:58.196479');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'checkout', 'carts', 'due-1', 'carts', 'due', '2027-01-08 16:58:59.435778', '0', '0', '6481654048', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('2', 'checkout', 'carts', 'open-1', 'carts', 'open', '2027-01-08 16:58:59.437659', '0', '0', '8369015461', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('3', 'checkout', 'carts', 'done-1', 'carts', 'done', '2027-01-08 16:58:59.445622', '0', '0', '6643436251', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('4', 'checkout', 'carts', 'overdue-1', 'carts', 'overdue', '2027-01-08 16:58:59.447663', '0', '0', '4399145595', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('5', 'checkout', 'payments', 'early-2', 'payments', 'early', '2027-01-08 16:59:00.619032', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('6', 'checkout', 'payments', 'done-2', 'payments', 'done', '2027-01-08 16:59:00.607957', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('7', 'checkout', 'carts', 'done-3', 'carts', 'done', '2027-01-08 16:59:01.826063', '0', '0', '7193229877', NULL);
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
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'carts', '1577404800000000000', '0', '1576800000000000000', '0', '0', '0', '1799427539438018', '0', '{"ignored":{"":false,"note":false},"broker":"sql","reading":{"reached":1799427542861441}}', '1576800000000000000');
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'checkout-deadlines', '1577404800000000000', '0', '1576800000000000000', '0', '0', '0', '1799427539444751', '0', '{"ignored":{"":false,"seambus.saga.deadline":false},"broker":"sql","reading":{"reached":1799427542833185}}', '1576800000000000000');
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('checkout', 'payments', '1577404800000000000', '0', '1576800000000000000', '0', '0', '0', '1799427539419528', '0', '{"ignored":{"":false,"note":false},"broker":"sql","encrypted":1799427540630823,"reading":{"reached":1799427542853167}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('1afd5596388254e15c261ce73f6ecc90/failing', '6', '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('336def3399de9d66df9c1c035dce3cc2/failing', '6', '{}');
INSERT INTO seambus_rates (grp, revision, shares) VALUES ('6cbd7641967f8cfa00e3ad17a8894fba/failing', '6', '{}');
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('done', 'checkout', 'finished', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbsp6Yk0C2IzQkZE5P4SPdCuAApIONDsvbc1TZPekXT+leGpBRdzrPQEmmArWKdC90Brl4s1W5zWaGrx7B2hACA3k+/cmvpMB3F+9LL6JUmeaRyzWR2AMTTyp1VxtEdG+zQNmn1Xb', '{"skipped":[{"topic":"carts","type":"note","eventId":"done-3","reason":"came after the end","at":"2027-01-08T16:59:01.84838719Z"}],"recorded":{"seed":"151-iGep7AiV46Xb0jGY"}}', '2027-01-08 16:58:59.456189', '2027-01-08 16:59:01.852365', '2076-12-26 16:59:01.852365');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('due', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbi93CAlJuR0gq1R/GxeD8MSnvxr8siu+hv1CIED3NXIGwo8t90xrXaBipaBC3MUYSl1ftTX6JN+IYZcekg36PDsKFVEw+6rlLoCiX/XMaMYc8uQ7rwbKOI1lmkw=', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2f63d-41f9-7c80-b517-6553a793cb36","cause":"due-1","correlation":"due-1"}},"recorded":{"seed":"SfJfv4uv4GVWeY8e5OmC"}}', '2027-01-08 16:58:59.449532', '2027-01-08 16:58:59.454654', '2027-01-09 16:58:59.449532');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('early', 'checkout', 'waiting', 'null', '{"early":[{"topic":"payments","envelope":{"ID":"early-2","Source":"payments","Type":"note","Subject":"early","Time":"2027-01-08T16:59:00.372408495Z","ContentType":"application/vnd.seambus.encrypted","SchemaVersion":"","PartitionKey":"early","CorrelationID":"early-2","CausationID":"","Version":0,"HasVersion":false,"Metadata":{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2027-01-08T16:59:00.372408495Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"},"Data":"B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbrscIVEri8GRCxncFfJbBm2bWOQDZk8lU2UgnYUqn55ZWPK0Og7GlF2mQPwpjnAsiidqmEIMIdcFI/+Rg6LbCLE5SYiUVWrQvJHanHpI+pmRmzTV/KTgSNUYbll/ty4pFOGES02Dq3ohzZNQM3Dp84z+7LrcxXFP7Q=="}}],"expiry":1576800000000000000}', '2027-01-08 16:59:00.639617', '2027-01-08 16:59:00.647456', '2027-01-09 16:59:00.639617');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('open', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbuQBRFmU5Fj3GyPO5F1rlJbVr5zYkjW79xDWcR5CGLyn6mK1eFZIZjLZ4Izk3xOidT7C6UNu8tpOj5kgA6jXLYTh411KM829Twy5VwjsObGqNqJX6oGpVtX2dOQ=', '{"deadlines":{"payment":{"at":"2999-01-02T03:04:05Z","token":"01a2f63d-41f8-7c43-b122-1d2054e7bce3","cause":"open-1","correlation":"open-1"}},"recorded":{"seed":"KdOVZZ3GDbHlr7CxFqyg"}}', '2027-01-08 16:58:59.448238', '2027-01-08 16:58:59.465635', '2027-01-09 16:58:59.448238');
INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('overdue', 'checkout', 'open', 'encrypted:payments:2026-01:B3NlYW1idXMBBzIwMjYtMDEQYXBwbGljYXRpb24vanNvbhn4DISrObetkgUOoAnJqfCMCu5yT3VMZyH9xggVwSz0pVcrVeA4C72z+UzjWf6c6lXufJi7rD+he3ZtZ+B/7GfwSJTvcsWj9muvSCitrugpe5vHTLEdquFhgxQ=', '{"deadlines":{"payment":{"at":"1999-01-02T03:04:05Z","token":"01a2f63d-41fc-76fd-bb65-61e009aeaef0","cause":"overdue-1","correlation":"overdue-1"}},"recorded":{"seed":"SB---8a_yBpXxO2ZbRJo"}}', '2027-01-08 16:58:59.451499', '2027-01-08 16:58:59.480291', '2027-01-09 16:58:59.451499');
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', '7464bf63-f26b-8d28-b4dd-f057757a5a08', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'overdue', NULL, '{"id":"overdue","name":"payment","token":"01a2f63d-41fc-76fd-bb65-61e009aeaef0","at":"1999-01-02T03:04:05Z"}', '{"ce_causationid":"overdue-1","ce_correlationid":"overdue-1"}', '2027-01-08 16:58:59.490563', NULL, NULL, NULL, NULL, '0', '', '', '0', '266', '0', NULL);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('-2594709646747209861', 'JJVIWEK72YDOSA2C2PBHGXHQRX', '', '', '', '', 'application/json', '', NULL, '', '', '2027-01-08 16:59:00.644272', '-1', '255170192340644272');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', '846aa9c9-fe4a-8e7f-bd9c-3514396bddba', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'due', NULL, '{"id":"due","name":"payment","token":"01a2f63d-41f9-7c80-b517-6553a793cb36","at":"2999-01-02T03:04:05Z"}', '{"ce_causationid":"due-1","ce_correlationid":"due-1"}', '2027-01-08 16:58:59.450278', '992', '32472241445000000');
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('2', 'd7d395e5-3ee4-8ff3-9755-245f524bc20c', 'checkout-deadlines', 'checkout-deadlines', 'seambus.saga.deadline', '', 'application/json', 'open', NULL, '{"id":"open","name":"payment","token":"01a2f63d-41f8-7c43-b122-1d2054e7bce3","at":"2999-01-02T03:04:05Z"}', '{"ce_causationid":"open-1","ce_correlationid":"open-1"}', '2027-01-08 16:58:59.451319', '420', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 4;
DELETE FROM seambus_outbox_retentions;
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '0', 'open-1', 'open', '{"ce_correlationid":"open-1","ce_id":"open-1","ce_partitionkey":"open","ce_source":"carts","ce_specversion":"1.0","ce_subject":"open","ce_time":"2027-01-08T16:58:59.104578753Z","ce_type":"note","content-type":"application/json"}', '{"key":"open","n":1}', '2027-01-08 16:58:59.131066');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '1', 'due-1', 'due', '{"ce_correlationid":"due-1","ce_id":"due-1","ce_partitionkey":"due","ce_source":"carts","ce_specversion":"1.0","ce_subject":"due","ce_time":"2027-01-08T16:58:59.104614159Z","ce_type":"note","content-type":"application/json"}', '{"key":"due","n":1}', '2027-01-08 16:58:59.131066');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '0', '2', 'overdue-1', 'overdue', '{"ce_correlationid":"overdue-1","ce_id":"overdue-1","ce_partitionkey":"overdue","ce_source":"carts","ce_specversion":"1.0","ce_subject":"overdue","ce_time":"2027-01-08T16:58:59.104619599Z","ce_type":"note","content-type":"application/json"}', '{"key":"overdue","n":1}', '2027-01-08 16:58:59.131066');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '1', '0', 'done-1', 'done', '{"ce_correlationid":"done-1","ce_id":"done-1","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:58:59.104626111Z","ce_type":"note","content-type":"application/json"}', '{"key":"done","n":1}', '2027-01-08 16:58:59.131066');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('carts', '1', '1', 'done-3', 'done', '{"ce_correlationid":"done-3","ce_id":"done-3","ce_partitionkey":"done","ce_source":"carts","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:59:01.690457953Z","ce_type":"note","content-type":"application/json"}', '{"key":"done","n":3}', '2027-01-08 16:59:01.696491');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', '1', '0', 'done-2', 'done', '{"ce_correlationid":"done-2","ce_id":"done-2","ce_partitionkey":"done","ce_source":"payments","ce_specversion":"1.0","ce_subject":"done","ce_time":"2027-01-08T16:59:00.372495318Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EC42B606C08707E38645BAB6448D9382BE1E95261431C92BBE0CDCABF1676A0ED2F1257E357EA737C44BDA6F48C03A50308A9834453C426885E3396F24A5BBB33E71140DB48F74A917DC58321FBF58D63EBB4BF7CE0E511E39F56E5B52F042A1AEEC11C83D734DE6188F4FE3617808FBBE8E0F0D59BE863, '2027-01-08 16:59:00.379396');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('payments', '2', '0', 'early-2', 'early', '{"ce_correlationid":"early-2","ce_id":"early-2","ce_partitionkey":"early","ce_source":"payments","ce_specversion":"1.0","ce_subject":"early","ce_time":"2027-01-08T16:59:00.372408495Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EBB1C21512B8BC1910B19DC15F25B066D9B58E403664F255365209D852A9F9E5958F2B43A0EC6945DA640FC298E702C8A276A98420C21D70523FF9183A2DB08B139498894556AD0BC91DA9C7A48FA99919B34D5FCA4E048D5186E597FB72E2914E1844B4D83AB7A21CD93503370E9F38CFEECBADCC5714FED, '2027-01-08 16:59:00.379396');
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
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('carts', 'checkout', '6', '2027-01-08 16:59:02.859139', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('checkout-deadlines', 'checkout', '6', '2027-01-08 16:59:02.858951', '1576800000000000');
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('payments', 'checkout', '6', '2027-01-08 16:59:02.853737', '1576800000000000');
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
