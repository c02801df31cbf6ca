-- Notes of operators about causes of dead letters.
CREATE TABLE seambus_notes (
	cause text        NOT NULL PRIMARY KEY,
	who   text        NOT NULL,
	note  text        NOT NULL,
	link  text        NOT NULL,
	at    timestamptz NOT NULL
);
