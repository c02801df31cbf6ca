-- A statement does not see rows that were committed after it began. So a claim that has waited for
-- the lock on an event's id would not see the dead letter that was written under this lock. The
-- claim calls this function after it has the lock, which needs no further round trip.
--
-- The function returns false if none of the events is parked. It may also return true for an event
-- of another source or topic with the same id.
--
-- A session keeps the plan of the query. A plan that was made for an empty table must still be fast
-- when the table has grown, so the query leaves the planner only the index on event_id. No other
-- index has the order, which "=" instead of BETWEEN would make needless. coalesce hides group and
-- topic from their indexes.
CREATE OR REPLACE FUNCTION seambus_may_be_parked(of_group text, of_topic text, sources text[], ids text[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET enable_seqscan = off AS $$
DECLARE
	inserted bigint;
BEGIN
	-- At this level each query of a volatile function sees the latest commits.
	IF current_setting('transaction_isolation') = 'read committed' THEN
		PERFORM FROM unnest(ids) AS id, LATERAL (SELECT FROM seambus_parked
			WHERE event_id BETWEEN id AND id AND coalesce(grp = of_group AND topic = of_topic, false) ORDER BY event_id LIMIT 1) AS parked
		LIMIT 1;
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

-- The same for one event, which is faster without arrays.
CREATE OR REPLACE FUNCTION seambus_one_may_be_parked(of_group text, of_topic text, of_source text, id text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET enable_seqscan = off AS $$
BEGIN
	IF current_setting('transaction_isolation') <> 'read committed' THEN
		RETURN seambus_may_be_parked(of_group, of_topic, ARRAY[of_source], ARRAY[id]);
	END IF;
	PERFORM FROM seambus_parked
	WHERE event_id BETWEEN id AND id AND coalesce(grp = of_group AND topic = of_topic, false) ORDER BY event_id LIMIT 1;
	RETURN FOUND;
END $$;
