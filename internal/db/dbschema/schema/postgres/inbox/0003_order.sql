-- These columns show which events came later than a dead letter, without the clocks of the
-- processes. place is the seq that the event had in seambus_parked, or 0 if it was never parked. So
-- a letter that is handled again does not become a later event. after_handled is the last seq of
-- seambus_inbox when the event became a dead letter. It is null for other events, and for letters
-- of earlier releases, for which the time decides.
ALTER TABLE seambus_inbox ADD COLUMN place bigint NOT NULL DEFAULT 0;
ALTER TABLE seambus_parked ADD COLUMN after_handled bigint;
