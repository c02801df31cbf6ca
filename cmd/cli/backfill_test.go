package cli

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// packed has no version, so a group handles its events in every order.
type packed struct {
	Order string `json:"order"`
	N     int    `json:"n"`
}

func (packed) EventType() string      { return "order.packed" }
func (p packed) PartitionKey() string { return p.Order }
func (p packed) EventID() string      { return fmt.Sprintf("%s-%d", p.Order, p.N) }

// shop is a database with an outbox and an inbox, and a broker.
type shop struct {
	*incident
	tr   transport.Transport
	box  *outbox.Outbox
	next int
}

const (
	packedOrders = 10
	pastRounds   = 3 // events of each order before a backfill
)

func newShop(t *testing.T, d dialecttest.Database, broker memory.Mode) *shop {
	t.Helper()
	s := &shop{incident: &incident{t: t, flags: flagsOf(t, d), db: d.Migrated(t, dialect.SetOutbox, dialect.SetInbox), topic: event.NewTopic("orders", packed{})}}
	s.tr = memory.New(memory.WithStrict(broker))
	var err error
	if s.box, err = outbox.New(s.db, s.tr); err != nil {
		t.Fatal(err)
	}
	return s
}

// join runs a service with a group until the test ends. It returns the service's inbox.
func (s *shop) join(group string, opts ...bus.Option) *inbox.Inbox {
	s.t.Helper()
	in, err := inbox.New(s.db)
	if err != nil {
		s.t.Fatal(err)
	}
	b, err := bus.New(s.tr, append(opts, bus.WithInbox(in))...)
	if err != nil {
		s.t.Fatal(err)
	}
	bus.Handle(b, s.topic, group, func(context.Context, packed) error { return nil })
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	s.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	})
	<-b.Ready()
	return in
}

// record records the next event of each order.
func (s *shop) record() {
	s.t.Helper()
	s.next++
	if err := s.box.InTx(s.t.Context(), func(tx *sql.Tx) error {
		for k := range packedOrders {
			if err := s.box.Record(s.t.Context(), tx, s.topic, packed{fmt.Sprint("k", k), s.next}); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		s.t.Fatal(err)
	}
}

// wantAll checks that a group has handled every event once, each order in its order.
func (s *shop) wantAll(group string) {
	s.t.Helper()
	s.await(packedOrders*s.next, fmt.Sprintf(`SELECT count(*) FROM seambus_inbox WHERE grp = '%s'`, group))
	for k := range packedOrders {
		var got, want []string
		rows, err := s.db.Query(fmt.Sprintf(`SELECT event_id FROM seambus_inbox WHERE grp = '%s' AND partition_key = 'k%d' ORDER BY seq`, group, k))
		if err != nil {
			s.t.Fatal(err)
		}
		for rows.Next() {
			var id string
			if err := rows.Scan(&id); err != nil {
				s.t.Fatal(err)
			}
			got = append(got, id)
		}
		if err := errors.Join(rows.Err(), rows.Close()); err != nil {
			s.t.Fatal(err)
		}
		for n := range s.next {
			want = append(want, fmt.Sprintf("k%d-%d", k, n+1))
		}
		if !slices.Equal(got, want) {
			s.t.Errorf("%s handled %v", group, got)
		}
	}
}

// An operator's process is killed during a backfill, and the same command is started again.
func TestBackfillContinuesAfterAKill(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, on := range map[string]struct {
		database func(testing.TB) dialecttest.Database
		broker   memory.Mode
	}{
		"sqlite": {dialecttest.SQLite, memory.SQS}, "postgres": {dialecttest.Postgres, memory.Kafka}, "mysql": {dialecttest.MySQL, memory.SQS},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, on.database(t), on.broker)
			billing := s.join("billing", bus.WithOutbox(s.box))
			for range pastRounds {
				s.record()
			}
			s.wantAll("billing")
			killed, out := s.startBackfill("orders", "--rate", stalling)
			s.await(1, `SELECT count(*) FROM seambus_backfills`)
			s.record() // before the group subscribes
			s.join("search")
			s.record() // after it
			s.await(1, `SELECT count(*) FROM seambus_backfills WHERE events = 1`)
			kill(t, killed, out)
			killed, out = s.startBackfill("orders", "--rate", stalling)
			s.await(1, `SELECT count(*) FROM seambus_backfills WHERE events = 2`)
			kill(t, killed, out)
			s.record()
			live := fmt.Sprint("k0-", s.next)
			s.await(1, `SELECT count(*) FROM seambus_parked WHERE event_id = '`+live+`' AND state = 'held'`)
			if out := s.command(exitOK, "trace", live); !strings.Contains(strings.Join(strings.Fields(out), " "), " waiting until a backfill has read") {
				t.Errorf("trace does not say why the event waits: %s", out)
			}
			again, out := s.startBackfill("orders", "--rate", "0")
			s.record()
			if err := again.Wait(); err != nil || !strings.Contains(out.String(), "done: ") {
				t.Fatalf("%v: %s", err, out)
			}
			t.Log(out)
			s.record()
			s.wantAll("search")
			s.wantAll("billing")
			if again := billing.Stats().Duplicates; again > 0 {
				t.Errorf("the other group got %d events again", again)
			}
			s.await(0, `SELECT count(*) FROM seambus_held`)
			s.await(0, `SELECT count(*) FROM seambus_parked`)
		})
	}
}

// startBackfill starts a process that backfills the group search.
func (s *shop) startBackfill(topic string, flags ...string) (*exec.Cmd, *bytes.Buffer) {
	s.t.Helper()
	return start(s.t, slices.Concat([]string{"backfill", "--group", "search", "--topic", topic}, flags, s.flags)...)
}

// interrupted begins a backfill of the group search, and kills it before it has read all events.
func (s *shop) interrupted(flags ...string) {
	s.t.Helper()
	for range pastRounds {
		s.record()
	}
	s.join("billing", bus.WithOutbox(s.box))
	s.await(pastRounds*packedOrders, `SELECT count(*) FROM seambus_outbox WHERE state = 3`)
	s.join("search")
	killed, out := s.startBackfill("orders", append(flags, "--rate", stalling)...)
	s.await(1, `SELECT count(*) FROM seambus_backfills WHERE events = 1`)
	kill(s.t, killed, out)
}

func TestBackfillSaysThatTheOutboxHasDeletedEvents(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	s.interrupted()
	s.command(exitOK, "outbox", "sweep", "--retention", "1ns", "--by", "ann", "--why", "disk is full")
	backfill := []string{"backfill", "--group", "search", "--topic", "orders"}
	for range 2 {
		if out := s.command(exitFailed, backfill...); !strings.Contains(out, "past events are missing") || !strings.Contains(out, "--skip-deleted") {
			t.Errorf("the error does not explain the gap: %s", out)
		}
	}
	s.record()
	if out := s.command(exitOK, append(backfill, "--skip-deleted")...); !strings.Contains(out, "past events are missing") || !strings.Contains(out, "done: ") {
		t.Errorf("it does not continue: %s", out)
	}
	s.await(0, `SELECT count(*) FROM seambus_held`)
	s.await(packedOrders, `SELECT count(*) FROM seambus_inbox WHERE grp = 'search' AND event_id LIKE 'k%-4'`)
}

func TestBackfillContinuesOnlyWithTheSameSince(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	early, late := time.Now().Add(-2*time.Hour).Format(time.RFC3339), time.Now().Add(-time.Hour).Format(time.RFC3339)
	s.interrupted("--since", late)
	backfill := []string{"backfill", "--group", "search", "--topic", "orders"}
	for _, other := range [][]string{nil, {"--since", early}, {"--since", "2h"}} {
		if out := s.command(exitUsage, append(backfill, other...)...); !strings.Contains(out, "was started with --since "+late[:10]) {
			t.Errorf("the error does not name the first time: %s", out)
		}
	}
	if out := s.command(exitOK, append(backfill, "--since", "1h")...); !strings.Contains(out, "resuming the backfill that was started with --since") || !strings.Contains(out, "done: 30 ") {
		t.Errorf("it does not continue: %s", out)
	}
	s.wantAll("search")
}

func TestBackfillTellsTheNumberOfPastEvents(t *testing.T) {
	t.Parallel()
	for position, want := range map[string]string{
		"since 0, row 25 of 900, outbox 1, 175 left from 0": " of about 200",
		"since 0, row 25 of 900":                            "", // written by an earlier release
	} {
		if got := total(inbox.BackfillStatus{Events: 25, Position: position}); got != want {
			t.Errorf("%s: %q, want %q", position, got, want)
		}
	}
}

func TestBackfillSaysWhatWaitsForAnOperator(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	for range pastRounds {
		s.record()
	}
	env, encodeErr := s.topic.Encode(t.Context(), packed{"k0", 0})
	in, err := inbox.New(s.db)
	if err := errors.Join(encodeErr, err); err != nil {
		t.Fatal(err)
	}
	if err := in.Hold().Put(t.Context(), &event.DeadLetter{Message: env.Message(), Group: "search", Topic: "orders", ID: env.ID, Key: "k0"}); err != nil {
		t.Fatal(err)
	}
	s.command(exitOK, "inbox", "pause", "--force", "--group", "search", "--topic", "orders", "--by", "ann", "--why", "the index is down")
	s.join("search")
	out := s.command(exitOK, "backfill", "--group", "search", "--topic", "orders")
	for _, want := range []string{"ann has paused the group: the index is down; ", "done: 30 past events, of which 27 are waiting for their handlers and 3 are blocked by dead letters until you "} {
		if !strings.Contains(out, want) {
			t.Errorf("the command does not say %q", want)
		}
	}
}

// The command advises this if the flags of an unfinished backfill were wrong.
func TestBackfillBeginsAgainAfterItsEnd(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	s.interrupted("--since", "1h")
	backfill := []string{"backfill", "--group", "search", "--topic", "orders"}
	if out := s.command(exitOK, append(backfill, "--end")...); !strings.Contains(out, "ended after 1 of about 30 past events") {
		t.Errorf("the command does not say how many events the group lacks: %s", out)
	}
	s.command(exitOK, append(backfill, "--out-of-order")...)
	s.wantAll("search")
}

func TestBackfillSaysThatTheOutboxHasNoEventsOfTheTopic(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	s.record()
	ctx, stop := context.WithCancel(t.Context())
	out, ended := new(await.Buffer), make(chan int, 1)
	go func() {
		ended <- run(ctx, append(words("backfill --group search --topic odrers"), s.flags...), out, out)
	}()
	defer func() { stop(); <-ended }()
	s.await(1, `SELECT count(*) FROM seambus_backfills`)
	await.That(t, "the command says it", func() bool { return strings.Contains(out.String(), "the outbox has no events of topic odrers") })
	if len(ended) > 0 {
		t.Errorf("the command does not wait for the group: %s", out)
	}
}
