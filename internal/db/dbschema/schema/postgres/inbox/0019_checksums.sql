-- checksum tells a copy of an event from another event with the same id. Zero means unknown.
ALTER TABLE seambus_inbox ADD COLUMN checksum bigint NOT NULL DEFAULT 0;
