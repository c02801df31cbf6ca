-- max_active is how many relays may divide the ranges; 0 means all. unreachable is the number of brokers
-- that the relay cannot reach, or -1 if it has not checked.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_outbox_relays' AND column_name = 'max_active'), 'DO 0', 'ALTER TABLE seambus_outbox_relays
	ADD COLUMN max_active INT NOT NULL DEFAULT 0, ADD COLUMN unreachable INT NOT NULL DEFAULT -1');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
