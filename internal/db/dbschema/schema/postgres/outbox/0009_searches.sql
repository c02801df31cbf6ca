-- Operators search the published and discarded rows by key, and by topic and time. A row enters
-- these indexes when a relay marks it, so a producer does not write them.
--
-- Another program may insert a key that is too long for an index. Its row must still be marked.
CREATE INDEX seambus_outbox_key ON seambus_outbox (left(partition_key, 255), seq) WHERE state >= 3 AND partition_key <> '';
CREATE INDEX seambus_outbox_topic ON seambus_outbox (state, topic, published_at, seq) WHERE state >= 3;
