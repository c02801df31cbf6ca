package inbox

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/flow/standby"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// A process writes its settings when it starts, and removes them when it stops. While something is slow
// or fails, it reports after firstReport, and then less often, up to every reportEvery. So a retry or a
// slow call that ends before the first report costs no statement.
const (
	firstReport = 2 * time.Second
	reportEvery = 10 * time.Second
	// leaveTimeout limits how long the removal delays a shutdown.
	leaveTimeout = time.Second
)

// Report implements [consume.Inbox].
func (a *attached) Report(ctx context.Context, all []consume.Reporter) {
	table, process := store.NewSummaries(a.in.db, a.in.store.Dialect), rand.Text()
	reports := make(map[store.Subscription]*report)
	// A roll call wakes all reports at once, and each would open a connection. On SQLite a handler holds
	// the only lock, and waiting for that lock would use a connection too.
	turn := a.in.queue
	if turn == nil {
		turn = make(queue, 1)
	}
	var wg sync.WaitGroup
	renews := !quiet.NewWatch(ctx, a.in.db).SkipsRenewal()
	for i, of := range all {
		r := &report{Reporter: of, in: a.in, table: table, turn: turn, process: process, renews: renews}
		r.sub = store.Subscription{Group: of.Group, Topic: of.Topic}
		reports[r.sub] = r
		if i == 0 && renews {
			r.renewed = all
			wg.Go(func() { r.renew(ctx) })
		}
		if i == 0 && a.in.store.Shared() {
			wg.Go(func() { a.in.followDatabase(ctx, all, r) })
		}
		wg.Go(func() { r.run(ctx) })
	}
	a.in.answerRollCalls(ctx, table, process, reports)
	wg.Wait()
}

// followDatabase puts the subscriptions on standby while the process is without its database; see package
// standby. renewing is the report that shows that the process reaches it.
func (in *Inbox) followDatabase(ctx context.Context, all []consume.Reporter, renewing *report) {
	in.probe.Follow(ctx, standby.After, func(lost bool) {
		for _, of := range all {
			of.Standby.Set(lost)
		}
		if lost {
			in.log.Get().WarnContext(ctx, "process on standby, others may take its events")
			return
		}
		in.log.Get().InfoContext(ctx, "standby is over")
		renewing.writeAgain()
	})
}

// answerRollCalls makes a report write again if the table has lost it, or lets it expire. It needs one
// statement for all subscriptions. See [store.Summaries].
func (in *Inbox) answerRollCalls(ctx context.Context, table *store.Summaries, process string, reports map[store.Subscription]*report) {
	var subs []store.Subscription
	for sub := range reports {
		subs = append(subs, sub)
	}
	for hints := quiet.NewWatch(ctx, in.db); clock.Sleep(ctx, store.RollCallEvery); {
		if hints.SkipsPoll() || in.probe.Away() {
			continue
		}
		missing, err := table.Missing(ctx, subs, process) // after an error the next round asks again
		if in.lacksRight(ctx, err) {
			return
		}
		for _, sub := range missing {
			reports[sub].writeAgain()
		}
	}
}

// lacksRight reports whether the user may not use the table of summaries. It is false during an outage,
// in which the user may have lost all rights for a time.
func (in *Inbox) lacksRight(ctx context.Context, err error) bool {
	return !in.probe.Explains(ctx, err) && dialect.TroubleOf(err).HidesTable()
}

// report is what one process tells operators about a subscription.
type report struct {
	consume.Reporter

	in      *Inbox
	table   *store.Summaries
	turn    queue
	sub     store.Subscription
	process string
	renews  bool // the process writes one of its reports regularly, so that operators see that it runs
	// renewed is set in that report. It has all subscriptions of the process.
	renewed []consume.Reporter

	outdated atomic.Bool // the table does not have the summary of a healthy process
	denied   atomic.Bool // the latest write lacked a right

	joined, warned bool
}

func (r *report) run(ctx context.Context) {
	r.outdated.Store(true)
	r.write(ctx)
	for ctx.Err() == nil {
		select {
		case <-r.Changed():
			r.follow(ctx)
		case <-ctx.Done():
		}
	}
	if r.denied.Load() {
		return
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	if leave, ok := r.in.queue.await(last); ok {
		defer leave()
		_ = r.table.Leave(last, r.sub, r.process) // after an error the next roll call removes the summary
	}
}

// renew has the report written regularly, until ctx ends.
func (r *report) renew(ctx context.Context) {
	for clock.Sleep(ctx, store.RenewEvery) {
		r.writeAgain()
	}
}

func (r *report) writeAgain() {
	if !r.denied.Load() {
		r.outdated.Store(true)
		r.Wake()
	}
}

// follow reports until the subscription is healthy, or ctx ends.
func (r *report) follow(ctx context.Context) {
	began := time.Now()
	for clock.Sleep(ctx, min(max(time.Since(began)/2, firstReport), reportEvery)) {
		if healthy := r.write(ctx); healthy {
			return
		}
	}
}

// write stores the state, unless the table has it. It reports whether the subscription is healthy.
func (r *report) write(ctx context.Context) (healthy bool) {
	state := r.Snapshot()
	if state.Healthy() && !r.outdated.Load() || r.in.probe.Away() {
		return state.Healthy()
	}
	table, leave, ok := r.connect(ctx)
	if !ok {
		return true
	}
	defer leave()
	if state = r.Snapshot(); state.Healthy() && !r.outdated.Load() {
		return true
	}
	state.Renews, state.Renewed, state.Queued = r.renews, r.renewed != nil, !r.in.store.Shared()
	state.Lags = localLags(ctx, r.renewed)
	erased, err := table.Report(ctx, r.sub, r.process, &state, !r.joined)
	for _, e := range erased {
		r.Erased(e)
	}
	r.joined = r.joined || err == nil
	r.denied.Store(table == r.table && r.in.lacksRight(ctx, err))
	r.outdated.Store(!state.Healthy() || err != nil && !r.denied.Load())
	if !state.Healthy() { // a healthy process does not need the right
		r.warn(ctx, err)
	}
	return state.Healthy()
}

// localLags returns [consume.Snapshot.Lags]. After an error the lag is unknown.
func localLags(ctx context.Context, all []consume.Reporter) map[string]consume.Lag {
	lags := make(map[string]consume.Lag)
	for _, of := range all {
		if of.Local == nil {
			continue
		}
		if state, err := of.Local.Inspect(ctx, of.Topic, of.Group); err == nil && state.Lag >= 0 {
			lags[of.Topic+"/"+of.Group] = consume.Lag{Events: state.Lag, Oldest: state.Oldest}
		}
	}
	return lags
}

// connect waits for the report's turn. A full pool is no loss of the database, so the report that shows the
// process to the status then takes a connection outside the pool.
func (r *report) connect(ctx context.Context) (_ *store.Summaries, leave func(), ok bool) {
	if r.renewed != nil && r.in.store.Shared() {
		if outside := dbpool.Of(r.in.db).Outside(ctx); outside != nil {
			return store.NewSummaries(outside, r.in.store.Dialect), func() { _ = outside.Close() }, true // the write has ended
		}
	}
	leave, ok = r.turn.await(ctx)
	return r.table, leave, ok
}

// warn logs the first of several errors in a row.
func (r *report) warn(ctx context.Context, err error) {
	if err != nil && !r.warned && ctx.Err() == nil {
		r.in.log.Get().WarnContext(ctx, "failed to report state for seambus status", "topic", r.Topic, "group", r.Group, "error", err)
	}
	r.warned = err != nil
}
