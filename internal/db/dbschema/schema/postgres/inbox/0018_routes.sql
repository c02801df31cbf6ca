-- Which named transport a group reads a topic from, and how far it is in a change of broker, as JSON.
-- Each write increases the revision.
CREATE TABLE seambus_routes (
	grp      text NOT NULL,
	topic    text NOT NULL,
	revision bigint NOT NULL,
	progress text NOT NULL,
	PRIMARY KEY (grp, topic)
);
