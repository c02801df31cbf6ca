-- A scheduled event gets a new created_at when a relay moves it to this table. scheduled_at keeps the
-- time at which it was recorded, and scheduled_for its due time in microseconds since 1970. Both are null
-- for other events.
ALTER TABLE seambus_outbox ADD COLUMN scheduled_at timestamptz;
ALTER TABLE seambus_outbox ADD COLUMN scheduled_for bigint;
