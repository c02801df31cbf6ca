-- To which named transports the relays publish a topic, as JSON. token is the highest token of a
-- lease that these relays have given out.
CREATE TABLE seambus_outbox_routes (
	topic text NOT NULL,
	token bigint NOT NULL,
	plan  text NOT NULL,
	PRIMARY KEY (topic)
);
