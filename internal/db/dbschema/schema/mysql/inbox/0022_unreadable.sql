-- A dead letter whose event failed before its handler has these columns, so that a process which can
-- read the event redrives it. redrive_after is the earliest time for that, in microseconds. It is valid
-- only if it is not before parked_at, because earlier releases replace a dead letter without clearing it.
-- unreadable_by lists the processes that have failed to read the event.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = 'seambus_parked' AND column_name = 'redrive_after'), 'DO 0', 'ALTER TABLE seambus_parked
	ADD COLUMN redrive_after BIGINT, ADD COLUMN unreadable_by TEXT, ADD KEY seambus_parked_redrive (redrive_after, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
