package cli

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/memory"
)

func TestMain(m *testing.M) {
	// sarama starts this goroutine once, and cannot stop it.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

type shipped struct {
	Order string `json:"order"`
	N     uint64 `json:"n"`
}

func (shipped) EventType() string          { return "order.shipped" }
func (e shipped) PartitionKey() string     { return e.Order }
func (e shipped) AggregateVersion() uint64 { return e.N }
func (e shipped) EventID() string          { return fmt.Sprintf("%s-%d", e.Order, e.N) }

// incident is a running service whose dead letters need an operator.
type incident struct {
	t      *testing.T
	flags  []string // name its database
	db     *sql.DB
	bus    *bus.Bus
	topic  *event.Topic
	broken atomic.Bool
}

func newIncident(t *testing.T, d dialecttest.Database, opts ...bus.Option) *incident {
	t.Helper()
	i := &incident{t: t, flags: flagsOf(t, d), db: d.Migrated(t, dialect.SetInbox), topic: event.NewTopic("orders", shipped{})}
	if _, err := i.db.Exec(`CREATE TABLE shipments (id VARCHAR(255) PRIMARY KEY, at VARCHAR(64))`); err != nil {
		t.Fatal(err)
	}
	in, err := inbox.New(i.db)
	if err != nil {
		t.Fatal(err)
	}
	tr := memory.New()
	i.bus, err = bus.New(tr, append([]bus.Option{bus.WithInbox(in), bus.WithOnDead(bus.HoldKey), bus.WithDurableAttempts()}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(i.bus, i.topic, "shipping", func(ctx context.Context, e shipped) error {
		if i.broken.Load() && e.Order != "42" { // order 42 is sent from another warehouse
			return bus.Permanent(errors.New("no such warehouse"))
		}
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO shipments VALUES ('%s', '%s')`, e.EventID(), time.Now().Format(time.RFC3339Nano)))
		return err
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- i.bus.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-done, tr.Close()); err != nil {
			t.Error(err)
		}
	})
	<-i.bus.Ready()
	return i
}

// flagsOf returns the flags that name a database.
func flagsOf(t *testing.T, d dialecttest.Database) []string {
	t.Helper()
	return []string{"--dialect", string(d.Name), "--dsn-env", newVariable(t, d.DSN)}
}

func (i *incident) publish(events ...event.Event) {
	i.t.Helper()
	if err := i.bus.Publish(i.t.Context(), i.topic, events...); err != nil {
		i.t.Fatal(err)
	}
}

// command runs a command line as an operator would, logs it, and returns its output.
func (i *incident) command(want int, args ...string) string {
	i.t.Helper()
	code, out, errOut := call(i.t, slices.Concat(args, i.flags)...)
	i.t.Logf("$ seambus %s\n%s%s", strings.Join(args, " "), out, errOut)
	if code != want {
		i.t.Fatalf("exit %d, want %d", code, want)
	}
	return out + errOut
}

func (i *incident) count(query string) (n int) {
	i.t.Helper()
	if err := i.db.QueryRow(query).Scan(&n); err != nil {
		i.t.Fatal(err)
	}
	return n
}

func (i *incident) await(want int, query string) {
	i.t.Helper()
	await.Success(i.t, query, func() error {
		if n := i.count(query); n != want {
			return fmt.Errorf("%d, want %d", n, want)
		}
		return nil
	})
}

// handled returns the ids of a key's events in the order in which they were handled.
func (i *incident) handled(key string) (ids string) {
	i.t.Helper()
	rows, err := i.db.Query(fmt.Sprintf(`SELECT event_id FROM seambus_inbox WHERE partition_key = '%s' ORDER BY seq`, key))
	if err != nil {
		i.t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			i.t.Fatal(err)
		}
		ids += id + " "
	}
	return ids
}

// An operator handles an incident, from the first failure until the key is released. go test -v
// shows the transcript.
func TestIncident(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		i := newIncident(t, d)
		i.publish(shipped{"41", 1}, shipped{"42", 1})
		i.await(2, `SELECT count(*) FROM shipments`)
		i.broken.Store(true)
		i.publish(shipped{"41", 2}, shipped{"41", 3}, shipped{"42", 2}, shipped{"41", 4})
		i.await(3, `SELECT count(*) FROM seambus_parked`)
		i.await(3, `SELECT count(*) FROM shipments`)

		if out := i.command(exitOK, "deadletter", "list"); !strings.Contains(out, "41-2") || strings.Contains(out, "41-3") || !strings.Contains(out, "no such warehouse") {
			t.Error("the list does not tell")
		}
		if out := i.command(exitOK, "deadletter", "list", "--all", "--key", "41"); strings.Count(out, "held") != 2 {
			t.Error("the list does not tell what is held")
		}
		var shown []letter
		if err := json.Unmarshal([]byte(i.command(exitOK, "deadletter", "show", "--id", "41-2")), &shown); err != nil || len(shown) != 1 ||
			len(shown[0].History) != 1 || shown[0].History[0].Reason != "no such warehouse" || shown[0].History[0].Node == "" || shown[0].Payload != nil {
			t.Errorf("%+v, %v", shown, err)
		}
		by := []string{"--by", "ada", "--why", "warehouse is back"}
		i.command(exitNoRow, append([]string{"deadletter", "redrive", "--id", "nobody"}, by...)...)
		i.command(exitNoRow, "deadletter", "show", "--id", "nobody")
		i.command(exitUsage, "deadletter", "redrive")
		for _, forgetful := range []string{"redrive", "discard"} { // no filter and no --all
			i.command(exitUsage, append([]string{"deadletter", forgetful}, by...)...)
			i.command(exitOK, append([]string{"deadletter", forgetful, "--all", "--dry-run"}, by...)...)
		}
		i.command(exitUsage, append([]string{"inbox", "forget", "--group", "shipping"}, by...)...)
		i.command(exitOK, append([]string{"deadletter", "redrive", "--group", "shipping", "--dry-run"}, by...)...)
		i.broken.Store(false)
		i.command(exitOK, append([]string{"deadletter", "redrive", "--group", "shipping", "--rate", "100"}, by...)...)
		i.await(0, `SELECT count(*) FROM seambus_held`)
		i.publish(shipped{"41", 5})
		i.await(7, `SELECT count(*) FROM shipments`)
		if order := i.handled("41"); order != "41-1 41-2 41-3 41-4 41-5 " {
			t.Errorf("key 41 was handled in the order %s", order)
		}
		if out := i.command(exitOK, "deadletter", "audit"); strings.Count(out, "\n") != 2 || !strings.Contains(out, "ada") ||
			!strings.Contains(out, "warehouse is back") || !strings.Contains(out, "redrive") || !strings.Contains(out, "41-2") {
			t.Error("the audit does not tell who redrove what, and why")
		}
		if out := i.command(exitOK, append([]string{"inbox", "forget", "--group", "shipping", "--key", "41", "--dry-run"}, by...)...); !strings.Contains(out, "would be forgotten: 5") {
			t.Error("forget does not count")
		}
	})
}

// A script must see that its redrive did nothing.
func TestRedriveFailsIfEveryLetterIsRefused(t *testing.T) {
	t.Parallel()
	i := newIncident(t, dialecttest.SQLite(t), bus.WithOnDead(bus.PassKey))
	i.broken.Store(true)
	i.publish(shipped{"41", 1})
	i.await(1, `SELECT count(*) FROM seambus_parked`)
	i.broken.Store(false)
	i.publish(shipped{"41", 2})
	i.await(1, `SELECT count(*) FROM shipments`)
	redrive := []string{"deadletter", "redrive", "--all", "--by", "ada", "--why", "warehouse is back"}
	i.command(exitOK, append(redrive, "--dry-run")...)
	if out := i.command(exitNoRow, redrive...); !strings.Contains(out, "refused: 41-1") || !strings.Contains(out, "add --out-of-order") {
		t.Error("it does not say which letter was refused, and what helps")
	}
	i.command(exitOK, append(redrive, "--out-of-order")...)
}

func TestMisspeltSQLiteFileIsNotCreated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ordres.db")
	t.Setenv(variable, "file:"+path+"?_pragma=busy_timeout(1000)")
	for _, what := range []string{"deadletter list", "outbox status"} {
		code, _, errOut := call(t, append(strings.Fields(what), "--dialect", "sqlite", "--dsn-env", variable)...)
		if code != exitUsage || !strings.Contains(errOut, "ordres.db") || !strings.Contains(errOut, "migrate up") {
			t.Errorf("%s: exit %d: %s", what, code, errOut)
		}
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Error("an empty database was made")
	}
}

func TestWrongFlagsAreAllNamed(t *testing.T) {
	code, _, errOut := call(t, "deadletter", "list", "--dialect", "sqlite", "--since", "yesterday", "--until", "x", "--limit", "-1", "--rate", "1")
	if code != exitUsage || !strings.Contains(errOut, "rate") {
		t.Errorf("exit %d: %s", code, errOut)
	}
	code, _, errOut = call(t, "deadletter", "list", "--dialect", "sqlite", "--since", "yesterday", "--until", "x", "--limit", "-1")
	for _, want := range []string{"--since", "yesterday", "--until", "--limit is -1"} {
		if code != exitUsage || !strings.Contains(errOut, want) {
			t.Errorf("exit %d, lacks %q: %s", code, want, errOut)
		}
	}
}
