-- The console counts the parked events of each group along this index.
CREATE INDEX seambus_parked_groups ON seambus_parked (grp, state, class, parked_at);
