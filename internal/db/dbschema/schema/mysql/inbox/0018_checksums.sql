-- checksum tells a copy of an event from another event with the same id. Zero means unknown.
-- The step does nothing if the column exists, because MySQL has no IF NOT EXISTS for columns.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'checksum'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN checksum BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
