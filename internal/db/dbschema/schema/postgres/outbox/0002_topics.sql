-- An event's id is unique in its topic: the same id on another topic is another event. The
-- constraint on the id alone stays until the breaking step, because the first release's inserts
-- need it. Until then an insert of the same id on another topic fails.
CREATE UNIQUE INDEX seambus_outbox_event ON seambus_outbox (event_id, topic);
