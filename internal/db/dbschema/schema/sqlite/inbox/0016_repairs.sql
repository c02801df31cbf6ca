-- A repair replaces the row of the backfill before it. earlier_seq keeps the next_seq of that backfill.
ALTER TABLE seambus_backfills ADD COLUMN earlier_seq INTEGER NOT NULL DEFAULT 0;
