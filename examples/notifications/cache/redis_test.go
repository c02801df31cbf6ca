package cache_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/examples/notifications/cache"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// server is a Redis server that can be stopped.
type server struct {
	url         string
	stop, start func()
	flush       func()
}

// patient replaces the cache's short timeouts, which a busy machine exceeds.
const patient = "?dial_timeout=1m&pool_timeout=1m&read_timeout=1m&write_timeout=1m"

func mini(t *testing.T) server {
	t.Helper()
	m := miniredis.RunT(t)
	return server{url: "redis://" + m.Addr() + patient, stop: m.Close, flush: m.FlushAll, start: func() {
		if err := m.Restart(); err != nil {
			t.Error(err)
		}
	}}
}

// real starts Debian's redis-server, which loses its data when it is stopped.
func real(t *testing.T) server {
	t.Helper()
	path := testlevel.Server(t, "SEAMBUS_REDIS")
	socket := filepath.Join(t.TempDir(), "redis.sock")
	var running *exec.Cmd
	s := server{url: "unix://" + socket + patient}
	s.start = func() {
		running = exec.Command(path, "--port", "0", "--unixsocket", socket, "--save", "", "--appendonly", "no", "--daemonize", "no")
		if err := running.Start(); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the server is up", func() bool {
			c, err := net.Dial("unix", socket)
			if err == nil {
				_ = c.Close()
			}
			return err == nil
		})
	}
	s.stop = func() {
		_ = running.Process.Kill()
		_ = running.Wait()
	}
	s.flush = func() { s.stop(); s.start() }
	s.start()
	t.Cleanup(func() { s.stop() })
	return s
}

// servers runs a test with both kinds of servers.
func servers(t *testing.T, test func(t *testing.T, s server)) {
	t.Helper()
	t.Run("in the process", func(t *testing.T) { test(t, mini(t)) })
	t.Run("redis-server", func(t *testing.T) { test(t, real(t)) })
}

// noListener ignores all changes.
type noListener struct{}

func (noListener) Begin(string, []board.Change, int64, map[string]int) {}
func (noListener) Publish([]board.Change)                              {}

// rig is a database with a board, a kit that records events, and a cache.
type rig struct {
	t   *testing.T
	kit *bustest.Kit
	db  *sql.DB
	url string
}

// life is one process of the board.
type life struct {
	*board.Board
	t *testing.T
	// stop ends the process regularly. crash ends it while the database refuses further writes.
	stop, crash func()
}

func newRig(t *testing.T, url string) *rig {
	t.Helper()
	k := bustest.New(t, bustest.WithPatience(20*time.Second))
	return &rig{t, k, k.NewDB(), url}
}

// live starts a process. If the URL is empty, it has no cache.
func (r *rig) live(url string) *life {
	r.t.Helper()
	var hot board.Cache
	closeHot := func() {}
	if url != "" {
		opened, closeOpened, err := cache.Open(url)
		if err != nil {
			r.t.Fatal(err)
		}
		hot, closeHot = opened, closeOpened
	}
	b, err := board.New(r.t.Context(), r.db, r.kit.Transport(), hot)
	if err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	ran, followed := make(chan error, 1), make(chan error, 1)
	go func() { ran <- b.Bus().Run(ctx) }()
	<-b.Bus().Ready()
	go func() { followed <- b.Follow(ctx, noListener{}, slog.New(slog.DiscardHandler)) }()
	end := func() error {
		cancel()
		err := errors.Join(<-ran, <-followed)
		closeHot()
		return err
	}
	return &life{Board: b, t: r.t, stop: func() {
		if err := end(); err != nil {
			r.t.Error(err)
		}
	}, crash: func() {
		if err := end(); err == nil {
			r.t.Error("the end was not that of a crash")
		}
	}}
}

func (r *rig) record(order int64, version uint64, status string) {
	r.t.Helper()
	r.kit.Record(contract.Orders, contract.OrderStatusChanged{
		ID: fmt.Sprintf("%d-%d", order, version), OrderID: order, Version: version, Status: status,
	})
}

// refuseSync lets the database refuse the writes of Sync, as if the process had been killed before.
func (r *rig) refuseSync(on bool) {
	r.t.Helper()
	statement := `DROP TRIGGER no_sync`
	if on {
		statement = `CREATE TRIGGER no_sync BEFORE UPDATE ON board_sync BEGIN SELECT RAISE(ABORT, 'killed'); END`
	}
	if _, err := r.db.ExecContext(r.t.Context(), statement); err != nil {
		r.t.Fatal(err)
	}
}

// source waits until an order has a version, and returns where that was read: cache or SQL.
func (l *life) source(order int64, version uint64) string {
	l.t.Helper()
	var got board.Timeline
	await.That(l.t, fmt.Sprintf("order %d has version %d", order, version), func() bool {
		var err error
		got, err = l.Order(l.t.Context(), order)
		return err == nil && got.Version == version
	})
	return got.Source
}

// warm waits until readers use the cache.
func (l *life) warm(order int64, version uint64) {
	l.t.Helper()
	await.That(l.t, "the cache is warm", func() bool { return l.source(order, version) == board.FromCache })
}

func TestReadersUseSQLWhileTheCacheIsUnavailable(t *testing.T) {
	t.Parallel()
	servers(t, func(t *testing.T, s server) {
		r := newRig(t, s.url)
		r.kit.Start()
		l := r.live(s.url)
		defer l.stop()
		r.record(7, 1, contract.Preparing)
		l.warm(7, 1)

		s.stop()
		r.record(7, 2, contract.Ready) // requests do not wait for the cache
		if from := l.source(7, 2); from != board.FromSQL {
			t.Errorf("read from %s while the cache is away", from)
		}
		await.That(t, "it says so", func() bool { return l.CacheReady(t.Context()) != nil })
		s.start()
		l.warm(7, 2) // the cache was filled again
		if err := l.CacheReady(t.Context()); err != nil {
			t.Error(err)
		}

		s.flush() // the cache loses all data
		r.record(8, 1, contract.Preparing)
		l.warm(8, 1)
		l.warm(7, 2)
		snap, err := l.Snapshot(t.Context())
		if err != nil || len(snap.Cards) != 2 || snap.Source != board.FromCache {
			t.Errorf("%+v, %v", snap, err)
		}
	})
}

// The process crashes after it updated the cache and before it synchronised the table. The table is
// behind and reports by how much. Readers of the cache or the board see the current state, and the
// next process synchronises the table.
func TestCrashBetweenCacheAndSync(t *testing.T) {
	t.Parallel()
	servers(t, func(t *testing.T, s server) {
		r := newRig(t, s.url)
		r.kit.Start()
		first := r.live(s.url)
		r.record(7, 1, contract.Preparing)
		first.warm(7, 1)
		if err := first.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.refuseSync(true)
		r.record(7, 2, contract.Ready)
		r.record(7, 3, contract.PickedUp)
		first.warm(7, 3)
		first.crash()

		table := func() (version uint64) {
			if err := r.db.QueryRowContext(t.Context(), `SELECT version FROM board_orders WHERE order_id = 7`).Scan(&version); err != nil {
				t.Error(err)
			}
			return version
		}
		if got := table(); got != 1 {
			t.Errorf("the table has version %d, want the 1 that was synchronised", got)
		}
		behind, cached, err := first.Lag(t.Context())
		if err != nil || behind != 2 || cached != 3 { // the cache's client is closed, so the cache counts as behind by all changes
			t.Errorf("the table is %d changes behind and the cache %d, %v; want 2 and 3", behind, cached, err)
		}
		hot, closeHot, err := cache.Open(s.url)
		if err != nil {
			t.Fatal(err)
		}
		defer closeHot()
		if c, seq, err := hot.Card(t.Context(), first.Epoch(), 7); err != nil || c.Version != 3 || seq != 3 {
			t.Errorf("the cache has %+v at %d, %v; want version 3", c, seq, err)
		}

		r.refuseSync(false)
		next := r.live(s.url)
		defer next.stop()
		if from := next.source(7, 3); from != board.FromCache && from != board.FromSQL {
			t.Errorf("read from %s", from)
		}
		await.That(t, "the table has healed", func() bool { return table() == 3 })
		await.That(t, "nothing is behind", func() bool {
			behind, cached, err := next.Lag(t.Context())
			return err == nil && behind == 0 && cached == 0
		})
	})
}

// The process crashes after it committed the journal and before it updated the cache. The cache is
// behind until the next process compares its number with the one in SQL.
func TestCrashBeforeTheCacheWasUpdated(t *testing.T) {
	t.Parallel()
	servers(t, func(t *testing.T, s server) {
		r := newRig(t, s.url)
		r.kit.Start()
		first := r.live(s.url)
		r.record(7, 1, contract.Preparing)
		first.warm(7, 1)
		first.stop()
		without := r.live("") // handles events without a cache
		r.record(7, 2, contract.Ready)
		without.source(7, 2)
		without.stop()

		hot, closeHot, err := cache.Open(s.url)
		if err != nil {
			t.Fatal(err)
		}
		defer closeHot()
		if c, seq, err := hot.Card(t.Context(), first.Epoch(), 7); err != nil || c.Version != 1 || seq != 1 {
			t.Errorf("the cache has %+v at %d, %v; want the version 1 that it was told", c, seq, err)
		}
		next := r.live(s.url)
		defer next.stop()
		next.warm(7, 2)
	})
}

// A cache that is ahead of SQL has the numbers of another database. Readers must not use it.
func TestCacheOfAnotherDatabaseIsNotUsed(t *testing.T) {
	t.Parallel()
	servers(t, func(t *testing.T, s server) {
		old := newRig(t, s.url)
		old.kit.Start()
		first := old.live(s.url)
		old.record(7, 9, contract.Delivered)
		old.record(8, 1, contract.Preparing)
		first.warm(7, 9)
		first.stop()

		fresh := newRig(t, s.url)
		fresh.kit.Start()
		next := fresh.live(s.url)
		defer next.stop()
		fresh.record(7, 1, contract.Preparing)
		next.warm(7, 1)
		snap, err := next.Snapshot(t.Context())
		if err != nil || len(snap.Cards) != 1 {
			t.Errorf("%+v, %v; want the one order of this database", snap, err)
		}
	})
}

func TestErrorForAnInvalidURLHidesThePassword(t *testing.T) {
	t.Parallel()
	_, _, err := cache.Open("http://user:sesame@localhost")
	if err == nil || !strings.Contains(err.Error(), "redis://") || strings.Contains(err.Error(), "sesame") {
		t.Errorf("%v", err)
	}
}

func TestApplySkipsWhatItHasAndRefusesGaps(t *testing.T) {
	t.Parallel()
	servers(t, func(t *testing.T, s server) {
		hot, closeHot, err := cache.Open(s.url)
		if err != nil {
			t.Fatal(err)
		}
		defer closeHot()
		ctx := t.Context()
		at := func(seq int64, version uint64) []board.Change {
			return []board.Change{{Seq: seq, Order: 7, Status: contract.Ready, Version: version}}
		}
		if err := hot.Apply(ctx, "E", 0, at(1, 1)); !errors.Is(err, board.ErrCold) {
			t.Errorf("empty: %v", err)
		}
		if err := hot.Replace(ctx, board.Snapshot{Epoch: "E", Seq: 4}); err != nil {
			t.Fatal(err)
		}
		if err := hot.Apply(ctx, "E", 5, at(6, 6)); !errors.Is(err, board.ErrCold) {
			t.Errorf("a gap: %v", err)
		}
		if err := hot.Apply(ctx, "F", 4, at(5, 5)); !errors.Is(err, board.ErrCold) {
			t.Errorf("another epoch: %v", err)
		}
		for _, step := range [][2]int64{{4, 5}, {3, 4}} { // another process has already added the second change
			if err := hot.Apply(ctx, "E", step[0], at(step[1], uint64(step[1]))); err != nil {
				t.Error(err)
			}
		}
		if c, seq, err := hot.Card(ctx, "E", 7); err != nil || c.Version != 5 || seq != 5 {
			t.Errorf("%+v at %d, %v", c, seq, err)
		}
		for n := range int64(board.MaxDone + 5) { // old delivered orders are removed
			c := board.Change{Seq: 6 + n, Order: 100 + n, Status: contract.Delivered, Version: 1}
			if err := hot.Apply(ctx, "E", 5+n, []board.Change{c}); err != nil {
				t.Fatal(err)
			}
		}
		if s, err := hot.Snapshot(ctx); err != nil || len(s.Cards) != board.MaxDone+1 || s.Cards[0].Order != 100+board.MaxDone+4 {
			t.Errorf("%d cards, %v", len(s.Cards), err)
		}
	})
}
