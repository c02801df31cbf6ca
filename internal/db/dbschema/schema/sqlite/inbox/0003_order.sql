-- These columns show which events came later than a dead letter. place is the seq that the event
-- had in seambus_parked, or 0 if it was never parked. So a letter that is handled again does not
-- become a later event. after_handled is always null on SQLite: all processes share one clock, and
-- SQLite may use a seq again.
ALTER TABLE seambus_inbox ADD COLUMN place INTEGER NOT NULL DEFAULT 0;
ALTER TABLE seambus_parked ADD COLUMN after_handled INTEGER;
