-- retention is how long the group wants handled messages of its topic to be kept, in microseconds.
-- It is null if only an earlier release has run the group.
-- The step does nothing if the column exists, because MySQL has no IF NOT EXISTS for columns.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_log_groups' AND column_name = 'retention'), 'DO 0', 'ALTER TABLE seambus_log_groups
	ADD COLUMN retention BIGINT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
