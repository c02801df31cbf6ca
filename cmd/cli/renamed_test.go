package cli

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// renaming has services on one database, which is also their broker.
type renaming struct {
	t  *testing.T
	d  dialecttest.Database
	db *sql.DB
}

func newRenaming(t *testing.T, d dialecttest.Database) *renaming {
	t.Helper()
	return &renaming{t, d, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)}
}

func (r *renaming) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *renaming) file(service, group string) string {
	r.t.Helper()
	text, err := os.ReadFile(configOf(r.t, r.d, service))
	r.must(err)
	link := fmt.Sprintf("%q\nsubscriptions: {orders/%s: {}}", layout{log: "main"}.transport(r.t, "sql"), group)
	return writeConfig(r.t, strings.Replace(string(text), "memory", link, 1))
}

// run runs a service until its group has handled a new event, which follows all earlier ones of its
// key. It returns the number of calls of the handler, and the log.
func (r *renaming) run(service, group string) (int64, string) {
	r.t.Helper()
	log, err := os.Create(filepath.Join(r.t.TempDir(), "log"))
	r.must(err)
	defer log.Close()
	cfg, err := (&configFlags{file: r.file(service, group)}).load(config.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	r.must(err)
	stack, err := config.Open(r.t.Context(), cfg)
	r.must(err)
	defer stack.Close()
	orders := event.NewTopic("orders", renamedEvent{})
	var calls atomic.Int64
	var done atomic.Bool
	bus.Handle(stack.Bus(), orders, group, func(_ context.Context, e renamedEvent) error {
		calls.Add(1)
		done.CompareAndSwap(false, e.Group == group)
		return nil
	})
	runEach(r.t, stack.Bus().Run)
	box := stack.Outbox(service)
	r.must(box.InTx(r.t.Context(), func(tx *sql.Tx) error { return box.Record(r.t.Context(), tx, orders, renamedEvent{group}) }))
	await.That(r.t, "the group has handled the event, and stored its settings", func() bool {
		var stored int
		r.must(r.db.QueryRow(`SELECT count(types) FROM seambus_retentions WHERE grp = '` + group + `'`).Scan(&stored))
		return done.Load() && stored == 1
	})
	r.must(stack.Close())
	text, err := os.ReadFile(log.Name())
	r.must(err)
	return calls.Load(), string(text)
}

type renamedEvent struct{ Group string }

func (renamedEvent) EventType() string    { return "order.placed" }
func (renamedEvent) PartitionKey() string { return "41" }

const checkWarnsOfRename = "the group is new"

// renameStatements are those of the manual of v0.8.0. Teams may have them in their own scripts.
const renameStatements = `UPDATE seambus_inbox      SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_versions   SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_past_keys  SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_parked     SET grp = 'letters', cause = NULL WHERE grp = 'mail';
UPDATE seambus_held       SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_attempts   SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_backfills  SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_retentions SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_pauses     SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_rates      SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_routes     SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_members    SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_handlers   SET grp = 'letters' WHERE grp = 'mail';
UPDATE seambus_audit      SET grp = 'letters' WHERE grp = 'mail';`

func TestAGroupThatIsRenamedByTheReleasedStatementsAppliesNothingAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		r := newRenaming(t, d)
		r.run("shop", "mail")
		for text := range strings.SplitSeq(renameStatements, "\n") {
			_, err := r.db.Exec(text)
			r.must(err)
		}
		file := r.file("shop", "letters")
		if code, out, errOut := call(t, "check", "--config", file); code != exitOK || strings.Contains(out, checkWarnsOfRename) {
			t.Errorf("check: exit %d: %s%s", code, out, errOut)
		}
		if calls, log := r.run("shop", "letters"); calls != 1 {
			t.Errorf("%d calls, want 1: %s", calls, log)
		}
	})
}
