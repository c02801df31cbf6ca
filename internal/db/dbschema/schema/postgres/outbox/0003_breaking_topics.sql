-- From this step on, several topics may use the same id. The first release's inserts fail without
-- this constraint.
ALTER TABLE seambus_outbox DROP CONSTRAINT seambus_outbox_event_id_key;
