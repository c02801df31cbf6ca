-- Compresses new payloads with lz4 if the server supports it. The default algorithm takes more than half
-- of the server's time for a large event. This changes only the catalog, and rewrites no rows.
DO $$ BEGIN
	IF EXISTS (SELECT FROM pg_settings WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)) THEN
		EXECUTE 'ALTER TABLE seambus_outbox ALTER COLUMN payload SET COMPRESSION lz4';
	END IF;
EXCEPTION WHEN feature_not_supported THEN
	NULL;
END $$;
