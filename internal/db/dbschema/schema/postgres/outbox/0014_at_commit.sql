-- A row that is inserted together with its COMMIT is already in commit order, so it can skip the
-- commit-order trigger. Such a row sets at_commit. The default is a constant, so no row is rewritten.
ALTER TABLE seambus_outbox ADD COLUMN at_commit boolean NOT NULL DEFAULT false;

-- Adds the column to the trigger's condition. A trigger that cannot be replaced stays as it is: it is
-- slower, but still correct. A repair of the trigger repeats this block.
DO $$
DECLARE
	routine regprocedure;
	always boolean;
BEGIN
	SELECT tgfoid, tgenabled = 'A' INTO routine, always FROM pg_trigger
	WHERE tgrelid = CAST('seambus_outbox' AS regclass) AND tgname = 'seambus_outbox_renumber' AND has_function_privilege(tgfoid, 'EXECUTE')
		AND pg_get_triggerdef(oid) NOT LIKE '%.at\_commit%';
	IF FOUND THEN
		DROP TRIGGER seambus_outbox_renumber ON seambus_outbox;
		EXECUTE 'CREATE CONSTRAINT TRIGGER seambus_outbox_renumber AFTER INSERT ON seambus_outbox DEFERRABLE INITIALLY DEFERRED '
			|| 'FOR EACH ROW WHEN (NOT NEW.at_commit AND NEW.partition_key <> '''' AND NEW.state = 0) EXECUTE FUNCTION ' || routine;
		IF always THEN
			ALTER TABLE seambus_outbox ENABLE ALWAYS TRIGGER seambus_outbox_renumber;
		END IF;
	END IF;
END $$;
