-- The ids of one key, in the order of their claims. A redrive looks here for later events. The step
-- does nothing if the index exists, because MySQL has no IF NOT EXISTS for indexes.
SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = database()
	AND table_name = 'seambus_inbox' AND index_name = 'seambus_inbox_key'), 'DO 0', 'ALTER TABLE seambus_inbox
	ADD KEY seambus_inbox_key (partition_key, seq)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
