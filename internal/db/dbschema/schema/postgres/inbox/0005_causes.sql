-- cause is equal for dead letters that have the same group, topic, type, class and reason, apart
-- from numbers in the reason. It is empty for other events, and null until this release has read
-- the row. detail describes the letter at the time when an operator redrove or discarded it.
ALTER TABLE seambus_parked ADD COLUMN cause text;
CREATE INDEX seambus_parked_cause ON seambus_parked (cause, seq, state);
ALTER TABLE seambus_audit ADD COLUMN detail text NOT NULL DEFAULT '';
CREATE INDEX seambus_audit_event ON seambus_audit (event_id, seq);
