-- An event's id is unique in its topic: the same id on another topic is another event. The name of
-- the old constraint depends on the table's name.
CREATE UNIQUE INDEX seambus_inbox_event ON seambus_inbox (grp, source, event_id, topic);
DO $$ BEGIN EXECUTE (SELECT format('ALTER TABLE seambus_inbox DROP CONSTRAINT %I', conname) FROM pg_constraint WHERE conrelid = CAST('seambus_inbox' AS regclass) AND contype = 'u'); END $$;
