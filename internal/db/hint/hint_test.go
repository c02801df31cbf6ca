package hint

import (
	"context"
	"crypto/rand"
	"database/sql"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// party is a channel with its log, and the hints that it has received.
type party struct {
	*Channel

	logged await.Buffer
	got    chan Hint
	stop   func() // waits for Listen
}

// newTable returns a name that no other test has, because all tests share the channels of one database.
func newTable() string { return "t" + strings.ToLower(rand.Text()) }

func open(t *testing.T, db *sql.DB, table string) *party {
	t.Helper()
	execute(t, db, `CREATE TABLE IF NOT EXISTS `+table+` ()`)
	p := &party{got: make(chan Hint, 1000)}
	log := slog.New(slog.NewTextHandler(&p.logged, nil))
	p.Channel = Open(t.Context(), db, table, dbpool.Patience, func() *slog.Logger { return log })
	t.Cleanup(func() { p.Flush(t.Context()) })
	return p
}

func (p *party) listen(t *testing.T, from Source) *party {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { p.Listen(ctx, from, func(h Hint) { p.got <- h }) })
	p.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(p.stop)
	return p
}

// listening returns a party that listens to a new table.
func listening(t *testing.T, db *sql.DB) *party {
	t.Helper()
	return open(t, db, newTable()).listen(t, Source{}).want(t, everything)
}

func (p *party) want(t *testing.T, want Hint) *party {
	t.Helper()
	if got := await.Receive(t, "a hint arrives", p.got); got != want {
		t.Fatalf("got the hint %+v, want %+v", got, want)
	}
	return p
}

// send returns when h is committed.
func (p *party) send(t *testing.T, h Hint) {
	t.Helper()
	await.Success(t, "the hint is sent", func() error {
		p.Send(h)
		return p.sender.flush(t.Context(), p.Channel)
	})
}

// wantNext checks that a new hint is the next one that p gets.
func (p *party) wantNext(t *testing.T) {
	t.Helper()
	h := Hint{"next", Part(1)}
	open(t, p.db, p.name).send(t, h)
	p.want(t, h)
}

func (p *party) awaitLog(t *testing.T, text string) {
	t.Helper()
	await.That(t, "the log says "+text, func() bool { return strings.Contains(p.logged.String(), text) })
}

// backend returns the process of the server that listens for p, or zero.
func (p *party) backend(t *testing.T) (pid int) {
	t.Helper()
	check(t, p.db.QueryRowContext(t.Context(), `SELECT coalesce(min(pid), 0) FROM pg_stat_activity WHERE query LIKE $1`, "LISTEN%"+p.name+"%").Scan(&pid))
	return pid
}

// hold takes n connections, until release is called.
func hold(t *testing.T, db *sql.DB, n int) (release func()) {
	t.Helper()
	taken := make(chan *sql.Conn, n)
	var conns []*sql.Conn
	release = func() {
		for _, c := range conns {
			_ = c.Close() // fails the second time
		}
	}
	t.Cleanup(release)
	for range n {
		go func() {
			if c, err := db.Conn(t.Context()); err == nil {
				taken <- c
			}
		}()
		conns = append(conns, await.Receive(t, "the pool lends a connection", taken))
	}
	return release
}

func execute(t *testing.T, db *sql.DB, text string, args ...any) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), text, args...)
	check(t, err)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
