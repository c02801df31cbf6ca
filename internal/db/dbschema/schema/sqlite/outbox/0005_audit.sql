-- The console and `seambus trace` look for the entries of single events.
CREATE INDEX seambus_outbox_audit_event ON seambus_outbox_audit (event_id, seq);
