-- waiting describes an event that waits for its next attempt, as JSON. It is valid only for the
-- revision that it names, so a dead letter or a redrive of any release ends it.
ALTER TABLE seambus_parked ADD COLUMN waiting TEXT;
