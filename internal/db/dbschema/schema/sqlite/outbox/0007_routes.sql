-- To which named transports the relays publish a topic, as JSON. token is the highest token of a
-- lease that these relays have given out.
CREATE TABLE seambus_outbox_routes (
	topic TEXT NOT NULL,
	token INTEGER NOT NULL,
	plan  TEXT NOT NULL,
	PRIMARY KEY (topic)
) STRICT, WITHOUT ROWID;
