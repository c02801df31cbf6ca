-- max_active is how many relays may divide the ranges; 0 means all. unreachable is the number of brokers
-- that the relay cannot reach, or -1 if it has not checked.
ALTER TABLE seambus_outbox_relays ADD COLUMN max_active INTEGER NOT NULL DEFAULT 0;
ALTER TABLE seambus_outbox_relays ADD COLUMN unreachable INTEGER NOT NULL DEFAULT -1;
