package dbschema

import (
	"context"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/dialect"
)

// On PostgreSQL each transaction of a migration is one statement, a DO block. So the server never has
// a lock while it waits for a process that may be frozen. The session has no locks and no settings of
// its own, which a pooler would pass to other clients.

// advisoryLock returns the number of the migration lock. Earlier releases use the same.
func advisoryLock(prefix string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte("seambus migrate " + prefix)) // never fails
	return int64(h.Sum64())
}

// onPostgres applies the missing steps. Other processes may apply some of them meanwhile.
func (m migrator) onPostgres(ctx context.Context) error {
	versions, err := m.versions(ctx, m.db, m.set, m.prefix)
	if err != nil && dialect.TroubleOf(err) != dialect.NoTables {
		return err
	}
	if len(versions) == 0 && len(m.steps) > 0 {
		if err := m.create(ctx); err != nil {
			return err
		}
		if versions, err = m.versions(ctx, m.db, m.set, m.prefix); err != nil {
			return err
		}
	}
	for _, step := range m.missing(m.steps, versions, m.breaking) {
		if err := m.upgrade(ctx, step); err != nil {
			return fmt.Errorf("%s: %w", step.Name, err)
		}
	}
	return nil
}

// create applies all steps in one transaction, because no process uses the tables yet.
func (m migrator) create(ctx context.Context) error {
	if err := m.wouldShadow(ctx); err != nil {
		return err
	}
	var body strings.Builder
	for _, step := range m.steps {
		body.WriteString(m.record(step) + execute(statements(step.SQL)...))
	}
	return retryLocks(ctx, func() error { return m.block(ctx, m.steps[0], body.String()) })
}

var (
	addColumn   = regexp.MustCompile(`^ALTER TABLE \w+ ADD COLUMN `)
	createIndex = regexp.MustCompile(`^CREATE (?:UNIQUE )?INDEX (\w+) ON (\w+)`)
	alterTable  = regexp.MustCompile(`ALTER TABLE (\w+) (?:ADD|DROP) `)
)

// additions splits a step into the new columns and indexes at its beginning, and the rest.
func additions(step Migration) (added, rest []string) {
	all := statements(step.SQL)
	n := slices.IndexFunc(all, func(s string) bool { return !addColumn.MatchString(s) && !createIndex.MatchString(s) })
	if n < 0 {
		return all, nil
	}
	return all[:n], all[n:]
}

// upgrade applies a step to tables that are in use. It runs each of the [additions] by itself, in a
// form that can be repeated. The rest commits together with the step's record.
func (m migrator) upgrade(ctx context.Context, step Migration) error {
	added, rest := additions(step)
	for _, statement := range added {
		if err := retryLocks(ctx, func() error {
			if createIndex.MatchString(statement) {
				return m.index(ctx, step, statement)
			}
			return m.block(ctx, step, alter(addColumn.ReplaceAllString(statement, "${0}IF NOT EXISTS ")))
		}); err != nil {
			return err
		}
	}
	return retryLocks(ctx, func() error { return m.block(ctx, step, m.record(step)+alter(rest...)) })
}

// smallTable is the size in bytes up to which an index is built under a lock. This takes milliseconds.
// CONCURRENTLY would wait for all long queries of the database, also for those on other tables.
const smallTable = 128 << 10

// index builds an index unless it is complete. An interrupted build leaves an invalid index, which
// index drops first.
func (m migrator) index(ctx context.Context, step Migration, statement string) error {
	names := createIndex.FindStringSubmatch(statement)
	from := fmt.Sprintf(`FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE relname = '%s' AND indrelid = to_regclass('%s')`, names[1], names[2])
	prepare := reserve(names[2]) + fmt.Sprintf(`IF EXISTS (SELECT %[1]s AND NOT indisvalid) THEN
  EXECUTE (SELECT format('DROP INDEX %%s', CAST(indexrelid AS regclass)) %[1]s);
END IF;
IF pg_relation_size('%[2]s') <= %[3]d AND NOT EXISTS (SELECT %[1]s) THEN %[4]s END IF;
`, from, names[2], smallTable, execute(statement))
	if err := m.block(ctx, step, prepare); err != nil {
		return err
	}
	var exists, valid bool
	look := func() error {
		return m.db.QueryRowContext(ctx, `SELECT count(*) > 0, coalesce(bool_and(indisvalid), false) `+from).Scan(&exists, &valid)
	}
	err := look()
	if err == nil && !exists {
		if _, err = m.db.ExecContext(ctx, strings.Replace(statement, "INDEX", "INDEX CONCURRENTLY IF NOT EXISTS", 1)); err == nil {
			err = look()
		}
	}
	if err == nil && !valid { // another process has begun to build it
		return fmt.Errorf("index %s: %w", names[1], errNoTableLock)
	}
	return err
}

// block runs body under the migration lock, unless step is recorded. New tables and functions go to
// the schema that has the table of migrations, which may not be the first one of search_path.
func (m migrator) block(ctx context.Context, step Migration, body string) error {
	// At a higher level the block would not see what was committed while it waited for the lock.
	_, err := m.db.ExecContext(ctx, fmt.Sprintf(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; DO $block$ BEGIN
PERFORM pg_advisory_xact_lock(%[1]d);
PERFORM set_config('search_path', format('%%s, %%s', CAST(relnamespace AS regnamespace), current_setting('search_path')), true)
  FROM pg_class WHERE oid = to_regclass('%[2]smigrations');
%[3]s
IF EXISTS (SELECT FROM %[2]smigrations WHERE set_name = '%[4]s' AND version = %[5]d) THEN RETURN; END IF;
SET LOCAL lock_timeout = %[6]d;
%[7]sEND $block$`, advisoryLock(m.prefix), m.prefix, execute(m.Statement(dialect.Prefixed(migrationsTable, m.prefix)).Text),
		m.set, step.Version, tableLockWait.Milliseconds(), body))
	return err
}

// record returns the part of a block that lists step as applied.
func (m migrator) record(step Migration) string {
	return fmt.Sprintf("INSERT INTO %smigrations (set_name, version, name, applied_at) VALUES ('%s', %d, '%s', clock_timestamp());\n",
		m.prefix, m.set, step.Version, step.Name)
}

// execute returns the part of a block that runs statements.
func execute(statements ...string) string {
	var b strings.Builder
	for _, s := range statements {
		b.WriteString("EXECUTE $statement$" + s + "$statement$;\n")
	}
	return b.String()
}

// alter is like [execute], but reserves each table before a statement changes it.
func alter(statements ...string) string {
	var b strings.Builder
	for _, s := range statements {
		if table := alterTable.FindStringSubmatch(s); table != nil {
			b.WriteString(reserve(table[1]))
		}
		b.WriteString(execute(s))
	}
	return b.String()
}

// reserve returns the part of a block that excludes vacuum and index builds from a table. Writers do
// not wait for this lock. The block waits for longer than deadlock_timeout, after which autovacuum
// gives way. It does not wait for an index build, which would wait for the block in turn.
func reserve(table string) string {
	return fmt.Sprintf(`IF EXISTS (SELECT FROM pg_index WHERE indrelid = to_regclass('%[1]s') AND NOT indisvalid) THEN
  LOCK TABLE %[1]s IN SHARE UPDATE EXCLUSIVE MODE NOWAIT;
END IF;
SET LOCAL lock_timeout = '3s';
LOCK TABLE %[1]s IN SHARE UPDATE EXCLUSIVE MODE;
SET LOCAL lock_timeout = %[2]d;
`, table, tableLockWait.Milliseconds())
}
