-- ttl is the length of a lease in microseconds, or zero if it is unknown. SQLite uses the clocks of
-- the processes. If a clock is set back by hours, the lease of a dead relay would last for hours.
-- So a lease that ends later than its length allows counts as expired.
ALTER TABLE seambus_outbox_leases ADD COLUMN ttl INTEGER NOT NULL DEFAULT 0;
ALTER TABLE seambus_outbox_relays ADD COLUMN ttl INTEGER NOT NULL DEFAULT 0;
