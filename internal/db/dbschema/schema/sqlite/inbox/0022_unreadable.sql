-- A dead letter whose event failed before its handler has these columns, so that a process which can
-- read the event redrives it. redrive_after is the earliest time for that, in microseconds. It is valid
-- only if it is not before parked_at, because earlier releases replace a dead letter without clearing it.
-- unreadable_by lists the processes that have failed to read the event.
ALTER TABLE seambus_parked ADD COLUMN redrive_after INTEGER;
ALTER TABLE seambus_parked ADD COLUMN unreadable_by TEXT;
CREATE INDEX seambus_parked_redrive ON seambus_parked (redrive_after, seq) WHERE redrive_after IS NOT NULL;
