-- Operators search the published and discarded rows by key, and by topic and time. A row enters
-- these indexes when a relay marks it, so a producer does not write them.
CREATE INDEX seambus_outbox_key ON seambus_outbox (partition_key) WHERE state >= 3 AND partition_key <> '';
CREATE INDEX seambus_outbox_topic ON seambus_outbox (state, topic, published_at) WHERE state >= 3;
