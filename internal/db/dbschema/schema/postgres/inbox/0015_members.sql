-- The latest heartbeat of each member of a group. behind and oldest are the lag and its age in
-- nanoseconds on a broker in the member's process, and -1 with other brokers.
CREATE TABLE seambus_members (
	grp        text        NOT NULL,
	topic      text        NOT NULL,
	member_id  text        NOT NULL,
	expires_at timestamptz NOT NULL,
	behind     bigint      NOT NULL,
	oldest     bigint      NOT NULL,
	PRIMARY KEY (grp, topic, member_id)
);
