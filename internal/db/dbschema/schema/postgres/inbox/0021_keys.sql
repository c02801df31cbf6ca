-- The ids of one key, in the order of their claims. A redrive looks here for later events.
CREATE INDEX seambus_inbox_key ON seambus_inbox (partition_key, seq);
