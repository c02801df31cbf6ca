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
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '1', '0001_init', '2026-12-26 23:19:21.232224');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '2', '0002_lists', '2026-12-26 23:19:21.299449');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '3', '0003_order', '2026-12-26 23:19:21.333725');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '4', '0004_topics', '2026-12-26 23:19:21.340350');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '5', '0005_causes', '2026-12-26 23:19:21.396401');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '6', '0006_notes', '2026-12-26 23:19:21.400223');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '7', '0007_pauses', '2026-12-26 23:19:21.403468');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '8', '0008_backfills', '2026-12-26 23:19:21.430806');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '9', '0009_groups', '2026-12-26 23:19:21.445975');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '10', '0010_retentions', '2026-12-26 23:19:21.456987');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '11', '0011_rates', '2026-12-26 23:19:21.464138');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '12', '0012_stale', '2026-12-26 23:19:21.483611');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '13', '0013_waiting', '2026-12-26 23:19:21.492990');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '14', '0014_members', '2026-12-26 23:19:21.496804');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '15', '0015_sagas', '2026-12-26 23:19:21.503523');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '16', '0016_repairs', '2026-12-26 23:19:21.513165');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '17', '0017_routes', '2026-12-26 23:19:21.519690');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '18', '0018_checksums', '2026-12-26 23:19:21.533337');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('inbox', '19', '0019_routers', '2026-12-26 23:19:21.547405');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '1', '0001_init', '2026-12-26 23:19:21.075022');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('log', '2', '0002_retention', '2026-12-26 23:19:21.080926');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '1', '0001_init', '2026-12-26 23:19:21.102706');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '2', '0002_topics', '2026-12-26 23:19:21.109559');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '3', '0003_scheduled', '2026-12-26 23:19:21.113255');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '4', '0004_audit', '2026-12-26 23:19:21.127167');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '5', '0005_retentions', '2026-12-26 23:19:21.131630');
INSERT INTO seambus_migrations (set_name, version, name, applied_at) VALUES ('outbox', '6', '0006_routes', '2026-12-26 23:19:21.134434');
DELETE FROM seambus_inbox;
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('1', 'crm', 'encrypted', 'stale-2', 'encrypted', 'stale', '2026-12-26 23:19:21.662663', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('3', 'crm', 'encrypted', 'applying-2', 'encrypted', 'applying', '2026-12-26 23:19:21.664834', '0', '0', '0', NULL);
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at, stale, place, checksum, returned) VALUES ('5', 'crm', 'encrypted', 'stale-1', 'encrypted', 'stale', '2026-12-26 23:19:21.671450', '1', '0', '0', NULL);
ALTER TABLE seambus_inbox AUTO_INCREMENT = 7;
DELETE FROM seambus_versions;
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'applying', '2');
INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('crm', 'encrypted', 'stale', '2');
DELETE FROM seambus_attempts;
DELETE FROM seambus_parked;
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('1', 'crm', 'encrypted', 'stale', 'encrypted', 'stale-1', 'revision', '', 'stale-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6DCDBAF0F6ACEEC8EEE5F9710EF394633FB22E0E30A250B444D43BB6D8081565A3819A1FD8016D12F4C59BDD241789E9A519E2EDCECEEA1174074EDB1917A5BD1397A7AE44848DBDE009D87FC48C96281D027B29B6E4BCD8F190D017DFBE1CA2BC9888AC44610FA37BDF4901CFEAC14848078FEC98620E04, 'stale', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798327161675975', '1', NULL, '', '00000000000000000001', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('2', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-1', 'note', 'encrypted/crm', 'dead-1', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0FFF2C85CA760C8C03D67E051A23993DAA9EC0504932140C2FD52F7DC72C96BF25C38BE5277E7138A1E163634B28A94A5E9D8AB05D4D26DE1C46EE12468FB90CFB05F839128EDA043EFC3E3BC90321888B885AC7ADA20362F543C839EB390AD795C64A69C7E79BEA7DC60A14D2370742E749C2AF5532CD, 'dead', '1', '1', 'permanent', '(text hidden, the event is encrypted)', '[{"attempt":1,"time":"2026-12-26T23:19:21.668062467Z","node":"host/1","class":"permanent","reason":"(text hidden, the event is encrypted)"}]', '1798327161660272', '1798327161674826', '0', '3', 'd7360a5517392a59', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('4', 'crm', 'encrypted', 'dead', 'encrypted', 'dead-2', 'note', '', 'dead-2', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E31DF1B3D48D73C8FF360516FC0996B68F01415AB6595D4E72248A699825A78B237B650E987C91E13F3B59CE97E27855C1D57BEC463E9AE3B3ABD0CD587161829A65AED8AC30CBC21F9C2D12A5EE9CEFBA5C7D959D3E69FDBC2B547A4063A3361AFFE7458EAE9C8CCA087D1518DC1845F8B78A1BAD6AE87, 'held', '0', '0', '', '', '[]', '0', '1798327161690820', '0', NULL, '', '', NULL);
INSERT INTO seambus_parked (seq, grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, revision, after_handled, cause, stale_version, waiting) VALUES ('5', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'revision', '', 'applying-1', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2898F528A801E60C03934C090185D7ABC8BC5735BBCE90520313B6B27A8C2FB8FB3362D7C1F34429C7CA93C6FBEA46B791B27265C8DE8FAD81186DF655F3E44683BEC4E7B14AB86A41F599F33291D4B04069EE1E4829901A59AF05EDF85BEF2C6059EE897BC0167B872070989B48061256DF7C596AB057733753BA, 'applying', '0', '0', '', 'version 1 came after version 2', '[]', '0', '1798327162683908', '1', NULL, '', '00000000000000000001', NULL);
ALTER TABLE seambus_parked AUTO_INCREMENT = 6;
DELETE FROM seambus_held;
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'applying', 'replay', NULL, '2026-12-26 23:19:22.682405', '0', '0');
INSERT INTO seambus_held (grp, topic, partition_key, state, not_before, since, touched, up_to) VALUES ('crm', 'encrypted', 'dead', 'held', NULL, '2026-12-26 23:19:21.670464', '1', '0');
DELETE FROM seambus_audit;
INSERT INTO seambus_audit (seq, at, who, why, action, grp, topic, partition_key, source, event_id, detail) VALUES ('1', '2026-12-26 23:19:22.684842', 'ann', 'it has the address', 'apply', 'crm', 'encrypted', 'applying', 'encrypted', 'applying-1', 'stale: version 1 came after version 2');
ALTER TABLE seambus_audit AUTO_INCREMENT = 2;
DELETE FROM seambus_notes;
DELETE FROM seambus_pauses;
DELETE FROM seambus_backfills;
DELETE FROM seambus_retentions;
INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, swept_seq, swept_at, began_at, kept_from, types, stale) VALUES ('crm', 'encrypted', '1576800000000000000', '0', '1576800000000000000', '0', '0', '0', '1798327161646607', '0', '{"ignored":{"":false,"note":false,"revision":false}}', '1576800000000000000');
DELETE FROM seambus_past_keys;
DELETE FROM seambus_rates;
DELETE FROM seambus_members;
DELETE FROM seambus_sagas;
DELETE FROM seambus_routes;
DELETE FROM seambus_handlers;
DELETE FROM seambus_outbox;
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('1', 'dead-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0FFF2C85CA760C8C03D67E051A23993DAA9EC0504932140C2FD52F7DC72C96BF25C38BE5277E7138A1E163634B28A94A5E9D8AB05D4D26DE1C46EE12468FB90CFB05F839128EDA043EFC3E3BC90321888B885AC7ADA20362F543C839EB390AD795C64A69C7E79BEA7DC60A14D2370742E749C2AF5532CD, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('2', 'dead-2', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'dead', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E31DF1B3D48D73C8FF360516FC0996B68F01415AB6595D4E72248A699825A78B237B650E987C91E13F3B59CE97E27855C1D57BEC463E9AE3B3ABD0CD587161829A65AED8AC30CBC21F9C2D12A5EE9CEFBA5C7D959D3E69FDBC2B547A4063A3361AFFE7458EAE9C8CCA087D1518DC1845F8B78A1BAD6AE87, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '660', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('3', 'stale-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E37ACD84724EDF646A942B7193686CA1B2193347B290F1771245566EB583D7CB437B6F8E12F94515E80FD463ED2390E9404069A5EF8498C0A64AA654DC231EFB267E5FAFA9535DDA3954AB2D5DCA17E4AB24296D2019739FF1A4AC1EF40525AC389781708399175081EADADEE78FA75C8CDAB0E1323DB2A6A, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('4', 'stale-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'stale', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6DCDBAF0F6ACEEC8EEE5F9710EF394633FB22E0E30A250B444D43BB6D8081565A3819A1FD8016D12F4C59BDD241789E9A519E2EDCECEEA1174074EDB1917A5BD1397A7AE44848DBDE009D87FC48C96281D027B29B6E4BCD8F190D017DFBE1CA2BC9888AC44610FA37BDF4901CFEAC14848078FEC98620E04, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '198', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('5', 'applying-2', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '2', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6F9BB5BC8F71BC1BB99FBBDA3F67EB4EC1D4D896F7E71900BB6D36DBA0877C22BF645D2062E3A4CC6228D6CFB1BFAA4E54A39444352681AFE242A39F0EB39A98D560B8CB3D78AF45DC6295A74E94AA991BA32B05F2C2340EF34320B99B3FB102AD9AA90267635799E06775211D1DDB36136E7331B1EF3E5277BFFE, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('6', 'applying-1', 'encrypted', 'encrypted', 'revision', '', 'application/vnd.seambus.encrypted', 'applying', '1', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2898F528A801E60C03934C090185D7ABC8BC5735BBCE90520313B6B27A8C2FB8FB3362D7C1F34429C7CA93C6FBEA46B791B27265C8DE8FAD81186DF655F3E44683BEC4E7B14AB86A41F599F33291D4B04069EE1E4829901A59AF05EDF85BEF2C6059EE897BC0167B872070989B48061256DF7C596AB057733753BA, '', '2026-12-26 23:19:21.560262', NULL, '2026-12-26 23:19:21.605430', '2026-12-26 23:19:21.605430', NULL, '1', '', '', '0', '153', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('7', 'unread-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'unread', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E38339CA4626EEF14C1FE5E5319B5BD0D937C0B867A18B793937A70B81C606D801B7BC1E18DDAA740F8960B0E2AA31C227F493DF6B40FC26EE2D89DA919E172CB9F3A0C356BD321C386DEFB6D0C5D72E18178F846A2D66A063881E730E51BD55BFA2B7C215F8E26923B546FE53E04DDB5B43CCED4494DBBF3FB, '', '2026-12-26 23:19:22.687206', NULL, '2026-12-26 23:19:22.702495', '2026-12-26 23:19:22.702495', NULL, '1', '', '', '0', '274', '3', NULL);
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, available_at, last_attempt_at, published_at, replayed_at, attempts, error_class, last_error, generation, shard, state, blocked_key) VALUES ('8', 'pending-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'pending', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EC4AA4F14F0A5362A93EA5568B74F602EB657434BF5CB3041E62752F91E587A71E03C5022AF1E07A51973980E032DAEDBF2895756A8EA45AD7FADD412E10BE5F4070919CD469658EA3B16BFFF0F37BE54323CA91F21B05AC123A1EEF6A2B711ABE5D7857EB8B127EEE4784B1F7F3C3EC9D3564275036F095CE8DC, '', '2026-12-26 23:19:22.712348', NULL, NULL, NULL, NULL, '0', '', '', '0', '154', '0', NULL);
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
INSERT INTO seambus_outbox_scheduled (seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata, created_at, shard, due_at) VALUES ('1', 'scheduled-1', 'encrypted', 'encrypted', 'note', '', 'application/vnd.seambus.encrypted', 'scheduled', NULL, 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6EFEEF0F92760251D657C5FB83585E3F6C5C762D32D66E18BE2BD8732DFAE0CD9705815EC5DDA84C3659304FB6A31A238706ED246CD313887016FDD1CBEE06D980CA69B5C70AF726B1CC983939FE72D4F25C69E8A7E38C3121571E358FDCFC194D6007C53E9B431D6085C6E4BD3177DAA4F859D48DE06AC182178DCD1D, '', '2026-12-26 23:19:22.713333', '91', '32472241445000000');
ALTER TABLE seambus_outbox_scheduled AUTO_INCREMENT = 2;
DELETE FROM seambus_outbox_retentions;
INSERT INTO seambus_outbox_retentions (source, retention, runs_until) VALUES ('', '1576800000000000000', '1798327175690415');
DELETE FROM seambus_outbox_routes;
DELETE FROM seambus_log;
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '0', 'dead-1', 'dead', '{"ce_correlationid":"dead-1","ce_id":"dead-1","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E0FFF2C85CA760C8C03D67E051A23993DAA9EC0504932140C2FD52F7DC72C96BF25C38BE5277E7138A1E163634B28A94A5E9D8AB05D4D26DE1C46EE12468FB90CFB05F839128EDA043EFC3E3BC90321888B885AC7ADA20362F543C839EB390AD795C64A69C7E79BEA7DC60A14D2370742E749C2AF5532CD, '2026-12-26 23:19:21.596541');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '0', '1', 'dead-2', 'dead', '{"ce_correlationid":"dead-2","ce_id":"dead-2","ce_partitionkey":"dead","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"dead","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E31DF1B3D48D73C8FF360516FC0996B68F01415AB6595D4E72248A699825A78B237B650E987C91E13F3B59CE97E27855C1D57BEC463E9AE3B3ABD0CD587161829A65AED8AC30CBC21F9C2D12A5EE9CEFBA5C7D959D3E69FDBC2B547A4063A3361AFFE7458EAE9C8CCA087D1518DC1845F8B78A1BAD6AE87, '2026-12-26 23:19:21.596541');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '1', '0', 'unread-1', 'unread', '{"ce_correlationid":"unread-1","ce_id":"unread-1","ce_partitionkey":"unread","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"unread","ce_time":"2026-12-26T23:19:22.687206Z","ce_type":"note","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E38339CA4626EEF14C1FE5E5319B5BD0D937C0B867A18B793937A70B81C606D801B7BC1E18DDAA740F8960B0E2AA31C227F493DF6B40FC26EE2D89DA919E172CB9F3A0C356BD321C386DEFB6D0C5D72E18178F846A2D66A063881E730E51BD55BFA2B7C215F8E26923B546FE53E04DDB5B43CCED4494DBBF3FB, '2026-12-26 23:19:22.695549');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '0', 'stale-2', 'stale', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"stale-2","ce_id":"stale-2","ce_partitionkey":"stale","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E37ACD84724EDF646A942B7193686CA1B2193347B290F1771245566EB583D7CB437B6F8E12F94515E80FD463ED2390E9404069A5EF8498C0A64AA654DC231EFB267E5FAFA9535DDA3954AB2D5DCA17E4AB24296D2019739FF1A4AC1EF40525AC389781708399175081EADADEE78FA75C8CDAB0E1323DB2A6A, '2026-12-26 23:19:21.596541');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '1', 'stale-1', 'stale', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"stale-1","ce_id":"stale-1","ce_partitionkey":"stale","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"stale","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6DCDBAF0F6ACEEC8EEE5F9710EF394633FB22E0E30A250B444D43BB6D8081565A3819A1FD8016D12F4C59BDD241789E9A519E2EDCECEEA1174074EDB1917A5BD1397A7AE44848DBDE009D87FC48C96281D027B29B6E4BCD8F190D017DFBE1CA2BC9888AC44610FA37BDF4901CFEAC14848078FEC98620E04, '2026-12-26 23:19:21.596541');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '2', 'applying-2', 'applying', '{"ce_aggregateversion":"00000000000000000002","ce_correlationid":"applying-2","ce_id":"applying-2","ce_partitionkey":"applying","ce_sequence":"00000000000000000002","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E6F9BB5BC8F71BC1BB99FBBDA3F67EB4EC1D4D896F7E71900BB6D36DBA0877C22BF645D2062E3A4CC6228D6CFB1BFAA4E54A39444352681AFE242A39F0EB39A98D560B8CB3D78AF45DC6295A74E94AA991BA32B05F2C2340EF34320B99B3FB102AD9AA90267635799E06775211D1DDB36136E7331B1EF3E5277BFFE, '2026-12-26 23:19:21.596541');
INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at) VALUES ('encrypted', '2', '3', 'applying-1', 'applying', '{"ce_aggregateversion":"00000000000000000001","ce_correlationid":"applying-1","ce_id":"applying-1","ce_partitionkey":"applying","ce_sequence":"00000000000000000001","ce_source":"encrypted","ce_specversion":"1.0","ce_subject":"applying","ce_time":"2026-12-26T23:19:21.560262Z","ce_type":"revision","content-type":"application/vnd.seambus.encrypted"}', 0x077365616D6275730107323032362D3031106170706C69636174696F6E2F6A736F6E2898F528A801E60C03934C090185D7ABC8BC5735BBCE90520313B6B27A8C2FB8FB3362D7C1F34429C7CA93C6FBEA46B791B27265C8DE8FAD81186DF655F3E44683BEC4E7B14AB86A41F599F33291D4B04069EE1E4829901A59AF05EDF85BEF2C6059EE897BC0167B872070989B48061256DF7C596AB057733753BA, '2026-12-26 23:19:21.596541');
DELETE FROM seambus_log_partitions;
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '0', '2');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '1', '1');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '2', '4');
INSERT INTO seambus_log_partitions (topic, part, next) VALUES ('encrypted', '3', '0');
DELETE FROM seambus_log_groups;
INSERT INTO seambus_log_groups (topic, grp, changes, seen_at, retention) VALUES ('encrypted', 'crm', '2', '2026-12-26 23:19:22.679862', '1576800000000000');
DELETE FROM seambus_log_positions;
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '0', '2', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '1', '0', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '2', '4', '', '1');
INSERT INTO seambus_log_positions (topic, grp, part, position, owner, token) VALUES ('encrypted', 'crm', '3', '0', '', '1');
DELETE FROM seambus_log_members;
