-- retention is how long the group wants handled messages of its topic to be kept, in microseconds.
-- It is null if only an earlier release has run the group.
ALTER TABLE seambus_log_groups ADD COLUMN retention INTEGER;
