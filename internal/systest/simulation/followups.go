package simulation

import (
	"context"
	"errors"
	"hash/crc32"
	"strings"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// With the feature follow-ups, each call of a service's handler records two equal events without ids. Their
// outbox is among the consumers' tables, so a consumer's restore sets it back. Their reader has a database
// of its own, which no restore changes. The operators' tools know neither of the two. The follow-up events
// of one key's causes share a key, and those of most causes contain the time of the call.

const (
	consumerPrefix = "consumer_" // of the tables of the handlers' outbox
	equalFollowUps = 2
)

type followUp struct {
	model.FollowUp

	Key string
	At  model.Time
}

func (followUp) EventType() string      { return "follow-up" }
func (e followUp) PartitionKey() string { return e.Key }

var followUps = event.NewTopic("follow-ups", followUp{})

func drawFollowUps(p *Plan, offer func(name string, percent int)) {
	switch {
	case p.has("swap"): // the topic would have to move too
	case p.has("consumer-restore"):
		offer("follow-ups", 60)
	default:
		offer("follow-ups", 10)
	}
}

// prepareFollowUps creates the handlers' outbox and the reader's database.
func (w *world) prepareFollowUps(d dialecttest.Database) {
	if !w.plan.has("follow-ups") {
		return
	}
	of, err := dialect.For(w.plain)
	w.must(err)
	w.must(dbschema.Of(of).MigrateAs(w.ctx, w.plain, dialect.SetOutbox, consumerPrefix))
	d = d.Another(w.tb)
	d.DSN = strings.Replace(d.DSN, "synchronous(NORMAL)", "synchronous(OFF)", 1)
	w.downstream = d.Migrated(w.tb, dialect.SetInbox)
	if w.downstream.SetMaxOpenConns(4); w.virtual {
		w.downstream.SetMaxOpenConns(1) // see openDatabase
	}
	_, err = w.downstream.ExecContext(w.ctx, createReceipts)
	w.must(err)
	w.addGroup(followUps.Name(), readerGroup)
	w.note(func(h *model.History) { h.FollowUps = equalFollowUps })
}

// openFollowUps gives a process the handlers' outbox, and returns the option that runs its relay.
func (p *process) openFollowUps() bus.Option {
	w := p.world
	var err error
	p.followUps, err = outbox.New(p.db, p.connect(w.route), outbox.WithTablePrefix(consumerPrefix), outbox.WithLeaseTTL(leaseTTL))
	w.must(err)
	return bus.WithOutbox(p.followUps)
}

// contextsKey is the key of a batch's contexts, by the names of their events.
type contextsKey struct{}

// withContexts lets a batch handler record with the context of each event, as the guide tells it to.
func withContexts[E scripted](p *process, batch func(context.Context, []E) error) func(context.Context, []E) error {
	if p.followUps == nil {
		return batch
	}
	return func(ctx context.Context, events []E) error {
		contexts, err := bus.Contexts(ctx, events)
		if err != nil {
			return err
		}
		byName := map[string]context.Context{}
		for i, e := range events {
			byName[e.content().Name] = contexts[i] //nolint:fatcontext // siblings, not nested
		}
		return batch(context.WithValue(ctx, contextsKey{}, byName), events)
	}
}

// recordFollowUps records the follow-up events of b, each with a call of its own.
func (p *process) recordFollowUps(ctx context.Context, b body, s style) error {
	if p.followUps == nil {
		return nil
	}
	if s == whole || s == naming {
		ctx = ctx.Value(contextsKey{}).(map[string]context.Context)[b.Name]
	}
	e := followUp{FollowUp: model.FollowUp{Group: p.service.Name, Cause: b.ID, Name: b.Name}, Key: b.Key}
	if p.log != nil && b.Key != "" { // an erasure of the cause's key would find the event in the log
		e.Key = "after-" + b.Key
	}
	if changes := crc32.ChecksumIEEE([]byte(b.Name))%4 != 0; changes {
		e.At = p.world.now()
	}
	tx, err := p.world.handlersTx(ctx, p.db)
	for i := 0; i < equalFollowUps && err == nil; i++ {
		err = p.followUps.Record(ctx, tx, followUps, e)
	}
	return err
}

func (w *world) observeFollowUps(s *model.State) error {
	if w.downstream == nil {
		return nil
	}
	var unsent int
	countErr := w.db.QueryRowContext(w.quiet, `SELECT count(*) FROM `+consumerPrefix+`outbox WHERE state < 3`).Scan(&unsent)
	lag, lagErr := w.lag(followUps.Name(), readerGroup)
	// During an outage the reader parks events. They have left the broker, but are still on their way.
	var parked int
	parkedErr := w.downstream.QueryRowContext(w.quiet, `SELECT count(*) FROM seambus_parked WHERE state IN ('ready', 'held')`).Scan(&parked)
	s.Unsent += unsent
	s.Unacked += int(lag) + parked
	var err error
	s.FollowUps, err = receipts[model.FollowUp](w.quiet, w.downstream)
	return errors.Join(countErr, lagErr, parkedErr, err)
}
