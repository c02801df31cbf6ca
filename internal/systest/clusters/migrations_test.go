package clusters

import (
	"os/exec"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// longestLockWait is how long a migration may keep a transaction of a producer or a handler waiting.
const longestLockWait = time.Second

// migrateLargeTables kills each migration while it builds an index, and runs it again.
func migrateLargeTables(w *world) {
	const id = `concat('old-', 1000000 + seq)`
	db := w.db.primary
	db.exec(`INSERT INTO seambus_outbox (event_id, topic, type, payload, shard, state, published_at)
		SELECT `+id+`, 'archive', 'archived', '', 0, 3, now() FROM `+w.engine.million,
		`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
		SELECT 'archive', 'producer', `+id+`, 'archive', '', now() FROM `+w.engine.million)
	w.awaitFlow()
	w.migrateUnderLoad(func() {
		for _, r := range []role{producer, consumer} {
			cmd := w.startMigration(r)
			await.That(w.t, "the migration builds an index", func() bool { return db.count(w.engine.buildsIndex) > 0 })
			check(w.t, cmd.Process.Kill())
			if cmd.Wait() == nil {
				w.t.Fatal("the migration has ended before it was killed")
			}
			run(w.t, w.migration(r))
		}
	})
}

// migrateBehindReaders keeps a transaction open that has read a table which the migration alters.
func migrateBehindReaders(w *world) {
	behind := func(r role, table string) {
		reader, err := w.db.primary.db.BeginTx(w.t.Context(), nil)
		check(w.t, err)
		check(w.t, reader.QueryRow(`SELECT count(*) FROM `+table).Scan(new(int)))
		cmd, ended := w.startMigration(r), make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		await.Work(8 * time.Second)
		if len(ended) > 0 {
			w.t.Fatalf("the migration has not waited for the reader of %s: %v\n%s", table, <-ended, cmd.Stdout)
		}
		check(w.t, reader.Commit())
		if err := <-ended; err != nil {
			w.t.Fatalf("%v\n%s", err, cmd.Stdout)
		}
	}
	w.migrateUnderLoad(func() {
		behind(producer, "seambus_log_groups")
		behind(consumer, "seambus_parked")
	})
}

// migrateWithSearchPath puts an empty schema before the one with the tables.
func migrateWithSearchPath(w *world) {
	w.isBack()
	w.db.primary.exec(`CREATE SCHEMA shop`, `ALTER DATABASE shop SET search_path = shop, public`)
	if w.db.open("postgres", "shop").count(`SELECT count(*) WHERE current_schema() = 'shop'`) != 1 {
		w.t.Fatal("new sessions do not have the search_path")
	}
	run(w.t, w.migration(producer))
	run(w.t, w.migration(consumer))
	if n := w.db.primary.count(`SELECT count(*) FROM pg_tables WHERE schemaname = 'shop'`); n > 0 {
		w.t.Fatalf("the migration has created %d tables in the empty schema", n)
	}
	w.rollOut()
}

func (w *world) startMigration(r role) *exec.Cmd {
	cmd, out := w.migration(r), new(strings.Builder)
	cmd.Stdout, cmd.Stderr = out, out
	check(w.t, cmd.Start())
	return cmd
}

func (w *world) migrateUnderLoad(migrate func()) {
	w.beginFault()
	w.isBack()
	migrate()
	w.awaitFlow()
	var longest time.Duration
	for _, l := range w.lines(w.began, w.processes...) {
		longest = max(longest, l.Waited)
		if l.Msg == "service: write failed" {
			w.t.Errorf("a producer failed during the migration: %s", l.Error)
		}
	}
	w.notef("the longest transaction took %v", longest)
	if longest > longestLockWait {
		w.t.Errorf("a transaction took %v during the migration, want at most %v", longest, longestLockWait)
	}
	w.rollOut()
}

// rollOut replaces the processes of the release by those of this version.
func (w *world) rollOut() {
	for _, r := range []role{consumer, producer} {
		run(w.t, w.seambus("check", "--config", w.file(r)))
		w.stop(r)
		w.start(r, "")
	}
}
