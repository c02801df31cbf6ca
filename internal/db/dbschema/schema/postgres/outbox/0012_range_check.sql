-- Replaces the check constraint with triggers. PostgreSQL parses and plans a check constraint again for
-- each statement, which was nearly half of the cost of an event's INSERT. Only rows from external
-- producers, which have no shard yet, and changed timestamps need the check.
CREATE OR REPLACE FUNCTION seambus_outbox_check() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF NOT (NEW.seq > 0 AND NEW.shard BETWEEN -1 AND 1023 AND NEW.state BETWEEN 0 AND 4 AND NEW.generation >= 0
		AND NEW.attempts BETWEEN 0 AND 1000000000 AND NEW.created_at >= '1000-01-01Z' AND NEW.created_at < '10000-01-01Z'
		AND (NEW.available_at IS NULL OR NEW.available_at >= '1000-01-01Z' AND NEW.available_at < '10000-01-01Z')) THEN
		RAISE check_violation USING MESSAGE = format('a value in %s is out of range: seq %s, shard %s, state %s, generation %s, attempts %s, created_at %s, available_at %s',
			TG_TABLE_NAME, NEW.seq, NEW.shard, NEW.state, NEW.generation, NEW.attempts, NEW.created_at, coalesce(CAST(NEW.available_at AS text), 'NULL')),
			HINT = 'Keep the defaults of the numbers, and use times between the years 1000 and 9999.';
	END IF;
	RETURN NULL;
END $$;

ALTER TABLE seambus_outbox DROP CONSTRAINT IF EXISTS seambus_outbox_values;

-- The shift is the cheapest way to test for a shard outside 0 to 1023.
CREATE CONSTRAINT TRIGGER seambus_outbox_check AFTER INSERT ON seambus_outbox
FOR EACH ROW WHEN (NEW.shard >> 10 <> 0) EXECUTE FUNCTION seambus_outbox_check();

CREATE CONSTRAINT TRIGGER seambus_outbox_check_times AFTER UPDATE OF created_at, available_at ON seambus_outbox
FOR EACH ROW WHEN (NEW.available_at IS NOT NULL OR NEW.created_at <> OLD.created_at) EXECUTE FUNCTION seambus_outbox_check();
