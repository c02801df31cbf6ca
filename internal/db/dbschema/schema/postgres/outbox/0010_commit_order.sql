-- Replaces the commit-order trigger. A large transaction now keeps its numbers unless another one has
-- committed a later row of one of its keys.
--
-- This step can be repeated, and that repairs a missing or disabled trigger. The function runs as its
-- owner, because a writer needs only the right to insert, so it is given to the owner of the table. If
-- the table has changed its owner, that role may not replace the function, and gets one of its own.
--
-- The setting seambus.order_<table> is 'moved' after a row of the transaction has moved. Otherwise it may
-- name a subtransaction whose rows can all stay.
DO $$
DECLARE
	home regnamespace := (SELECT relnamespace FROM pg_class WHERE oid = CAST('seambus_outbox' AS regclass));
	table_owner regrole := (SELECT relowner FROM pg_class WHERE oid = CAST('seambus_outbox' AS regclass));
	routine text := format('%s.seambus_outbox_renumber()', home);
BEGIN
	IF EXISTS (SELECT FROM pg_proc WHERE oid = to_regprocedure(routine) AND NOT pg_has_role(proowner, 'USAGE')) THEN
		routine := format('%s.seambus_outbox_order_%s()', home, CAST(table_owner AS oid));
	END IF;
	EXECUTE 'CREATE OR REPLACE FUNCTION ' || routine || $definition$ RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $body$
DECLARE
	verdict text;
	drawn_since bigint;
	unused text;
BEGIN
	-- The first two checks cover most commits, so each further expression there costs them time.
	IF current_setting('seambus.order_' || TG_RELID, true) = CAST(NEW.xmin AS text)
		OR pg_sequence_last_value(to_regclass(quote_ident(TG_TABLE_SCHEMA) || '.seambus_outbox_seq_seq')) = NEW.seq THEN
		RETURN NULL;
	END IF;
	-- Few rows follow, and none has the key. At higher levels a search would not see the latest commits.
	IF set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true) <> ''
		AND current_setting('transaction_isolation') = 'read committed'
		AND coalesce(current_setting('seambus.order_' || TG_RELID, true), '') = '' THEN
		PERFORM FROM seambus_outbox WHERE seq > NEW.seq
			AND coalesce(seq - NEW.seq > 50 OR partition_key = NEW.partition_key AND topic = NEW.topic, false) LIMIT 1;
		IF NOT FOUND THEN
			RETURN NULL;
		END IF;
	END IF;
	verdict := current_setting('seambus.order_' || TG_RELID, true);
	-- Null or negative if a restore inserts rows with their numbers.
	drawn_since := pg_sequence_last_value(CAST(pg_get_serial_sequence('seambus_outbox', 'seq') AS regclass)) - NEW.seq;
	IF coalesce(drawn_since, 0) <= 0 THEN
		RETURN NULL;
	END IF;
	-- Once a row has moved, the later rows of its transaction follow.
	IF verdict IS DISTINCT FROM 'moved' AND current_setting('transaction_isolation') = 'read committed' THEN
		IF drawn_since <= 50 THEN
			PERFORM FROM seambus_outbox WHERE seq > NEW.seq AND xmin <> NEW.xmin
				AND coalesce(partition_key = NEW.partition_key AND topic = NEW.topic, false) LIMIT 1;
			IF NOT FOUND THEN
				RETURN NULL;
			END IF;
		ELSIF coalesce(verdict, '') = '' THEN
			-- One search for all rows of a large transaction, unless too many rows of others follow.
			unused := set_config('seambus.order_' || TG_RELID, CAST(NEW.xmin AS text), true);
			PERFORM FROM seambus_outbox WHERE drawn_since > 20000 AND seq > NEW.seq AND xmin <> NEW.xmin OFFSET 20000 LIMIT 1;
			IF NOT FOUND THEN
				PERFORM FROM seambus_outbox WHERE seq >= NEW.seq AND partition_key <> '' GROUP BY topic, partition_key
				HAVING min(seq) FILTER (WHERE xmin = NEW.xmin) < max(seq) FILTER (WHERE xmin <> NEW.xmin) LIMIT 1;
			END IF;
			IF NOT FOUND THEN
				RETURN NULL;
			END IF;
		END IF;
	ELSIF coalesce(verdict, '') = '' AND current_setting('transaction_isolation') = 'repeatable read' AND drawn_since > 50 THEN
		-- The snapshot hides later commits, so the rows stay only if nobody else has drawn a number.
		IF drawn_since = (SELECT count(*) FROM seambus_outbox WHERE seq > NEW.seq AND xmin = NEW.xmin) THEN
			unused := set_config('seambus.order_' || TG_RELID, CAST(NEW.xmin AS text), true);
			RETURN NULL;
		END IF;
	END IF;
	-- A search by seq would cause serialization failures.
	UPDATE seambus_outbox SET seq = DEFAULT WHERE ctid = NEW.ctid AND tableoid = TG_RELID;
	unused := set_config('seambus.order_' || TG_RELID, 'moved', true);
	RETURN NULL;
END $body$ $definition$;
	-- Otherwise any user could attach the function to a table of its own.
	EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', routine);
	BEGIN
		EXECUTE format('ALTER FUNCTION %s OWNER TO %s', routine, table_owner);
	EXCEPTION WHEN insufficient_privilege THEN
		-- The table's owner may not create objects in the schema. The current user has its privileges.
		NULL;
	END;
	-- Replacing a trigger locks the table, so one that works is kept.
	IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = CAST('seambus_outbox' AS regclass) AND tgname = 'seambus_outbox_renumber'
		AND tgfoid = to_regprocedure(routine) AND tginitdeferred AND tgenabled IN ('O', 'A')) THEN
		DROP TRIGGER IF EXISTS seambus_outbox_renumber ON seambus_outbox;
		EXECUTE 'CREATE CONSTRAINT TRIGGER seambus_outbox_renumber AFTER INSERT ON seambus_outbox DEFERRABLE INITIALLY DEFERRED '
			|| 'FOR EACH ROW WHEN (NEW.partition_key <> '''' AND NEW.state = 0) EXECUTE FUNCTION ' || routine;
	END IF;
END $$;
