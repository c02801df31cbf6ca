-- The consumer group is called grp because "group" is a reserved word.

-- One row for each message. The positions of a partition count from 0 and have no gaps, because a
-- publisher locks the partition's row in seambus_log_partitions until it has committed. The newest
-- message of a partition is never deleted, because the next position is computed from it.
CREATE TABLE seambus_log (
	topic         text COLLATE "C" NOT NULL,
	part          integer          NOT NULL,
	position      bigint           NOT NULL,
	message_uuid  text             NOT NULL,
	partition_key text             NOT NULL,
	metadata      text             NOT NULL,
	payload       bytea            NOT NULL,
	published_at  timestamptz      NOT NULL,
	PRIMARY KEY (topic, part, position)
);

-- The partitions of each topic. These rows are locked and never changed. A row that changed with
-- each publish would leave an old copy each time, and PostgreSQL keeps these while any older
-- transaction is open.
CREATE TABLE seambus_log_partitions (
	topic text COLLATE "C" NOT NULL,
	part  integer          NOT NULL,
	PRIMARY KEY (topic, part)
);

-- The groups of each topic. changes counts the members that joined or left, so that the others
-- learn of it. seen_at is when the group last had a member.
CREATE TABLE seambus_log_groups (
	topic   text COLLATE "C" NOT NULL,
	grp     text COLLATE "C" NOT NULL,
	changes bigint           NOT NULL DEFAULT 0,
	seen_at timestamptz      NOT NULL,
	PRIMARY KEY (topic, grp)
) WITH (fillfactor = 10);

-- How far each group is: it has handled all messages below position. owner is the member that has
-- the partition, or empty. token grows with each change of the owner. A member names its token
-- whenever it writes a position.
CREATE TABLE seambus_log_positions (
	topic    text COLLATE "C" NOT NULL,
	grp      text COLLATE "C" NOT NULL,
	part     integer          NOT NULL,
	position bigint           NOT NULL,
	owner    text             NOT NULL DEFAULT '',
	token    bigint           NOT NULL DEFAULT 0,
	PRIMARY KEY (topic, grp, part)
) WITH (fillfactor = 10);

-- The members of each group, and when their leases end.
CREATE TABLE seambus_log_members (
	topic      text COLLATE "C" NOT NULL,
	grp        text COLLATE "C" NOT NULL,
	member     text COLLATE "C" NOT NULL,
	expires_at timestamptz      NOT NULL,
	PRIMARY KEY (topic, grp, member)
) WITH (fillfactor = 10);
