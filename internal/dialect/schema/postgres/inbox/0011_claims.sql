-- A statement does not see rows that were committed after it began. So a claim that has waited for
-- the lock on an event's id would not see the dead letter that was written under this lock. The
-- claim calls this function after it has the lock, which needs no further round trip.
--
-- The function returns false if none of the events is parked. It may also return true for an event
-- of another source or topic with the same id.
CREATE OR REPLACE FUNCTION seambus_may_be_parked(of_group text, of_topic text, sources text[], ids text[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
	inserted bigint;
BEGIN
	-- At this level each query of a volatile function sees the latest commits. "||" keeps the planner
	-- from using the indexes on group and topic. The plan for one id is kept; that for a list is not.
	IF current_setting('transaction_isolation') = 'read committed' THEN
		IF cardinality(ids) = 1 THEN
			PERFORM FROM seambus_parked WHERE event_id = ids[1] AND grp || '' = of_group AND topic || '' = of_topic;
		ELSE
			PERFORM FROM seambus_parked WHERE event_id = ANY (ids) AND grp || '' = of_group AND topic || '' = of_topic;
		END IF;
		RETURN FOUND;
	END IF;

	-- At higher levels only a unique index sees them. So the function inserts the events under both
	-- sources that a parked event can have, and undoes this. A row that the transaction cannot see
	-- causes a serialization failure.
	BEGIN
		INSERT INTO seambus_parked (seq, grp, source, event_id, topic, partition_key, event_type, handler, message_uuid, metadata, payload,
			state, attempts, class, reason, parked_at)
		SELECT -(CAST(pg_backend_pid() AS bigint) << 32) - row_number() OVER (), of_group, e.source || m.mark, e.id, '', '', '', '', '', '', '',
			'', 0, '', '', 0
		FROM unnest(sources, ids) AS e (source, id),
			(VALUES (''), (chr(1) || left(encode(sha256(convert_to(of_topic, 'UTF8')), 'hex'), 16))) AS m (mark)
		ON CONFLICT (grp, source, event_id) DO NOTHING;
		GET DIAGNOSTICS inserted = ROW_COUNT;
		RAISE raise_exception;
	EXCEPTION WHEN raise_exception THEN
		RETURN inserted < 2 * cardinality(ids);
	END;
END $$;
