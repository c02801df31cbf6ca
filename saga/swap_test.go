package saga_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

type tick struct{ ID string }

func (tick) EventType() string      { return "tick" }
func (e tick) PartitionKey() string { return e.ID }

// The topic of the answers moves. In each deployment an instance starts, and sets a deadline.
func TestDeadlinesWaitInAChangeOfBrokerOnlyIfAStepIsSkipped(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	onOld, onBoth, onNew := route.Topic{Transport: "old"}, route.Topic{Transport: "new", From: "old"}, route.Topic{Transport: "new"}
	back, forced := route.Topic{Transport: "old", From: "new"}, route.Topic{Transport: "old", Force: true}
	for name, c := range map[string]struct {
		routes  []route.Topic
		waitsIn int // zero for none
	}{
		"there and back":          {routes: []route.Topic{onOld, onBoth, onNew, back, onOld}},
		"a second try":            {routes: []route.Topic{onOld, onBoth, onOld, onBoth, onNew}},
		"step 4 is rolled back":   {routes: []route.Topic{onOld, onBoth, onNew, onBoth, onNew}},
		"old files after 4":       {routes: []route.Topic{onOld, onBoth, onNew, onOld, onBoth}, waitsIn: 3},
		"force after old files":   {routes: []route.Topic{onOld, onBoth, onNew, onOld, forced, onOld}, waitsIn: 3},
		"step 4 after going back": {routes: []route.Topic{onOld, onBoth, onOld, onNew, onBoth}, waitsIn: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				for i, r := range c.routes {
					ran := deadlineRunsWith(t, dir, r, fmt.Sprint("i", i))
					if want := i == 0 || i != c.waitsIn; ran != want {
						t.Errorf("deployment %d: the deadline has run: %t, want %t", i, ran, want)
					}
				}
			})
		})
	}
}

// deadlineRunsWith runs a service with the databases in dir, and records a start and an answer.
func deadlineRunsWith(t *testing.T, dir string, answersOn route.Topic, id string) bool {
	t.Helper()
	open := func(name string) *sql.DB {
		db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, name)+"?_pragma=synchronous(OFF)")
		must(t, err)
		db.SetMaxOpenConns(1)
		return db
	}
	brokers := map[string]transport.Transport{}
	for _, name := range []string{"old", "new"} {
		db := open(name)
		defer db.Close()
		log, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(2), sqllog.WithPoll(time.Second))
		must(t, err)
		brokers[name] = log
	}
	db := open("main")
	defer db.Close()
	routed, err := route.New(brokers, "old", map[string]route.Topic{"replies": answersOn})
	must(t, err)
	defer routed.Close()
	in, err := inbox.New(db)
	must(t, err)
	box, err := outbox.New(db, routed)
	must(t, err)
	b, err := bus.New(routed, bus.WithInbox(in), bus.WithOutbox(box), bus.WithLogger(slog.New(slog.DiscardHandler)))
	must(t, err)

	var ran sync.Map
	begins, replies := event.NewTopic("begins", tick{}), event.NewTopic("replies", tick{})
	must(t, saga.Saga[int]{Name: "moving", Steps: []saga.Step[int]{
		saga.Start(begins, tick.PartitionKey, func(_ context.Context, in *saga.Instance[int], _ tick) error {
			in.SetDeadline("timer", in.Time().Add(time.Second))
			return nil
		}),
		saga.On(replies, tick.PartitionKey, func(context.Context, *saga.Instance[int], tick) error { return nil }),
		saga.OnDeadline("timer", func(_ context.Context, in *saga.Instance[int]) error {
			ran.Store(in.ID(), true)
			return nil
		}),
	}}.Register(b, box))
	ended := make(chan error)
	go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
	record := func(topic *event.Topic) {
		await.Virtual(5 * time.Second)
		must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, tick{id}) }))
	}
	record(begins)
	record(replies) // after the deadline, which would otherwise wait for a row that the relay refuses
	_, inTime := ran.Load(id)
	await.Virtual(5 * time.Second)
	must(t, b.Shutdown(t.Context()))
	must(t, <-ended)
	return inTime
}
