-- A scheduled event gets a new created_at when a relay moves it to this table. scheduled_at keeps the
-- time at which it was recorded, and scheduled_for its due time in microseconds since 1970. Both are null
-- for other events. The step does nothing if the columns exist.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_outbox' AND column_name = 'scheduled_for'), 'DO 0', 'ALTER TABLE seambus_outbox
	ADD COLUMN scheduled_at DATETIME(6), ADD COLUMN scheduled_for BIGINT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
