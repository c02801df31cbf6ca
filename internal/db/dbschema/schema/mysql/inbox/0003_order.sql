-- These columns show which events came later than a dead letter, without the clocks of the
-- processes. place is the seq that the event had in seambus_parked, or 0 if it was never parked. So
-- a letter that is handled again does not become a later event. after_handled is the last seq of
-- seambus_inbox when the event became a dead letter. It is null for other events, and for letters
-- of earlier releases, for which the time decides. The step does nothing if the column exists,
-- because MySQL has no IF NOT EXISTS for columns.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND column_name = 'place'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD COLUMN place BIGINT NOT NULL DEFAULT 0');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'after_handled'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN after_handled BIGINT');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
