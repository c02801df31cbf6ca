-- Stale events are parked with the state 'stale', and have the state 'applying' after an operator's
-- order. stale_version is their version with 20 digits, so that it sorts as text. It is empty for
-- events that were never stale. The column stale is their retention, by default 30 days.
ALTER TABLE seambus_parked ADD COLUMN stale_version text NOT NULL DEFAULT '';
ALTER TABLE seambus_retentions ADD COLUMN stale bigint NOT NULL DEFAULT 2592000000000000;
