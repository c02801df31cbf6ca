// Package released tests that this version continues with the data that earlier releases have stored.
// The command in write records that data in testdata.
package released_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/released"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// eachDatabase runs a test with each release's databases in the directory scene. To show that
// the date does not matter, it also runs the test in virtual time, before and long after the
// release.
func eachDatabase(t *testing.T, scene string, test func(*testing.T, *sql.DB)) {
	t.Helper()
	released.Each(t, filepath.Join(scene, "sqlite.sql"), func(t *testing.T, dump string) {
		dir := filepath.Dir(dump)
		dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { test(t, load(t, d, dir)) })
		for _, year := range []int{2000, 2060} {
			t.Run(fmt.Sprint("sqlite in ", year), func(t *testing.T) {
				testlevel.All(t)
				testlevel.Nightly(t)
				t.Parallel()
				d := dialecttest.SQLite(t)
				synctest.Test(t, func(t *testing.T) {
					await.Virtual(time.Until(time.Date(year, 2, 1, 0, 0, 0, 0, time.UTC)))
					test(t, load(t, d, dir))
				})
			})
		}
	})
}

// load fills d from its file in dir, and opens it.
func load(t *testing.T, d dialecttest.Database, dir string) *sql.DB {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, string(d.Name)+".sql"))
	check(t, err)
	loader := d
	switch d.Name {
	case dialect.MySQL:
		cfg, err := mysql.ParseDSN(d.DSN)
		check(t, err)
		cfg.MultiStatements = true
		loader.DSN = cfg.FormatDSN()
	case dialect.SQLite: // one commit is faster than hundreds
		text = fmt.Appendf(nil, "BEGIN;\n%sCOMMIT;", text)
	case dialect.Postgres:
	}
	db := loader.Open(t)
	execute(t, db, string(text))
	check(t, db.Close())
	return d.Open(t)
}

// scene is a service that has its outbox, its inbox and the log of the transport sql in one
// database, as in write/service.go.
type scene struct {
	db  *sql.DB
	log *sqllog.Transport
	box *outbox.Outbox
	op  *outbox.Operator
	in  *inbox.Inbox

	mu  sync.Mutex
	got arrived
}

func newScene(t *testing.T, db *sql.DB) *scene {
	t.Helper()
	s := &scene{db: db, log: newLog(t, db), got: make(arrived)}
	s.box = newOutbox(t, db, s.log)
	var err error
	s.op, err = s.box.Operator()
	check(t, err)
	s.in = newInbox(t, db)
	return s
}

func newLog(t *testing.T, db *sql.DB, opts ...sqllog.Option) *sqllog.Transport {
	t.Helper()
	log, err := sqllog.New(t.Context(), db, append(opts, sqllog.WithMigrate(), sqllog.WithRetention(notes.Forever))...)
	check(t, err)
	t.Cleanup(func() { check(t, log.Close()) })
	return log
}

func newOutbox(t *testing.T, db *sql.DB, broker transport.Transport) *outbox.Outbox {
	t.Helper()
	box, err := outbox.New(db, broker, outbox.WithMigrate(), outbox.WithRetention(notes.Forever))
	check(t, err)
	return box
}

func newInbox(t *testing.T, db *sql.DB) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(db, inbox.WithMigrate(), inbox.WithRetention(notes.Forever),
		inbox.WithDiscardedRetention(notes.Forever), inbox.WithStaleRetention(notes.Forever))
	check(t, err)
	return in
}

func (s *scene) record(t *testing.T, topic *event.Topic, events ...event.Event) {
	t.Helper()
	check(t, s.box.InTx(t.Context(), func(tx *sql.Tx) error { return s.box.Record(t.Context(), tx, topic, events...) }))
}

// makeDue ends the wait of the scheduled events of a key, and keeps their order.
func (s *scene) makeDue(t *testing.T, key string) {
	t.Helper()
	execute(t, s.db, `UPDATE seambus_outbox_scheduled SET due_at = 1 WHERE partition_key = '`+key+`'`)
}

// note notes that a group has got an event.
func (s *scene) note(group, key string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.got[group] == nil {
		s.got[group] = make(map[string][]int)
	}
	s.got[group][key] = append(s.got[group][key], n)
}

// consume runs a group for a topic of package notes. Encrypted events must have the secret text,
// and others none.
func (s *scene) consume(t *testing.T, broker transport.Transport, topic *event.Topic, group string, opts ...bus.Option) (stop func()) {
	t.Helper()
	b, err := bus.New(broker, opts...)
	check(t, err)
	handle := func(_ context.Context, n notes.Note) error {
		if want := map[*event.Topic]string{notes.Encrypted: notes.Secret}[topic]; n.Text != want {
			t.Errorf("group %s got %+v, want the text %q", group, n, want)
		}
		s.note(group, n.Key, n.N)
		return nil
	}
	revise := func(ctx context.Context, r notes.Revision) error { return handle(ctx, notes.Note(r)) }
	bus.Subscribe(b, topic, group, bus.On(handle), bus.On(revise))
	return start(t, b)
}

// start runs b until stop is called or the test ends.
func start(t *testing.T, b *bus.Bus) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		check(t, <-ended)
	})
	select {
	case <-b.Ready():
		t.Cleanup(stop)
	case err := <-ended:
		t.Fatalf("the bus did not start: %v", err)
	}
	return stop
}

func (s *scene) await(t *testing.T, want arrived) {
	t.Helper()
	await.Success(t, "the handlers got exactly these events", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if diff := cmp.Diff(want, s.got); diff != "" {
			return fmt.Errorf("-want +got:\n%s", diff)
		}
		return nil
	})
}

// awaitParked waits until the inbox has exactly these states, by the events' ids.
func (s *scene) awaitParked(t *testing.T, want map[string]string) {
	t.Helper()
	await.Success(t, "the inbox has exactly these events", func() error {
		got := make(map[string]string)
		for _, state := range []string{"", inbox.StateStale} { // an empty filter leaves out stale events
			parked, err := s.in.Parked(t.Context(), inbox.Filter{State: state})
			if err != nil {
				return err
			}
			for i := range parked {
				got[parked[i].ID] = parked[i].State
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("-want +got:\n%s", diff)
		}
		return nil
	})
}

func (s *scene) wantNoSecret(t *testing.T) {
	t.Helper()
	if found := dialecttest.Search(t, s.db, notes.Secret); found != nil {
		t.Errorf("the secret text is in %v", found)
	}
}

func execute(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), statement)
	check(t, err)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
