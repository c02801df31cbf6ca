-- Subscriptions that an operator has paused. The processes of the group read this table every
-- second, and handle no events of the topic until the row is gone.
CREATE TABLE seambus_pauses (
	grp   text        NOT NULL,
	topic text        NOT NULL,
	who   text        NOT NULL,
	why   text        NOT NULL,
	at    timestamptz NOT NULL,
	PRIMARY KEY (grp, topic)
);
