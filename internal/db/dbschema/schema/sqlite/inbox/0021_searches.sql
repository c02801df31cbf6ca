-- The lists of a group or topic, and the audit of a key.
--
-- The condition is always true. It hides the index from all statements that do not repeat it:
-- otherwise a planner without statistics might use it to search for a key.
CREATE INDEX seambus_parked_lists ON seambus_parked (grp, topic, state, seq) WHERE length(grp) >= 0;
CREATE INDEX seambus_audit_key ON seambus_audit (partition_key, seq);
