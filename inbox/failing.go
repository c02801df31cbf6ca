package inbox

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/seambus/seambus/internal/consume"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// While events fail, a process reports them after firstReport, and then less often, up to every
// reportEvery. A retry that succeeds before the first report costs no statement.
const (
	firstReport = 2 * time.Second
	reportEvery = 10 * time.Second
	reportLasts = 3 * reportEvery
)

// ReportFailures implements [consume.Inbox].
func (a *attached) ReportFailures(ctx context.Context, topic string, failing *consume.Retrying) {
	r := &failureReport{
		in: a.in, table: store.NewFailures(a.in.db, a.in.store.Dialect), sub: store.Subscription{Group: a.group, Topic: topic}, process: rand.Text(),
	}
	for ctx.Err() == nil {
		select {
		case <-failing.Began():
			r.follow(ctx, failing)
		case <-ctx.Done():
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastBeatTimeout)
	defer cancel()
	_ = r.write(last, nil, false) // after an error the report expires
}

// failureReport is what one process tells operators about the failing events of a subscription.
type failureReport struct {
	in      *Inbox
	table   *store.Failures
	sub     store.Subscription
	process string

	stored bool // the table may have a report
	warned bool
}

// follow reports until no event fails, or ctx ends.
func (r *failureReport) follow(ctx context.Context, failing *consume.Retrying) {
	began := time.Now()
	for {
		select {
		case <-time.After(min(max(time.Since(began)/2, firstReport), reportEvery)):
		case <-ctx.Done():
			return
		}
		events, more := failing.Events()
		if !r.in.probe.Away() {
			r.warn(ctx, r.write(ctx, events, more))
		}
		if len(events) == 0 {
			return
		}
	}
}

func (r *failureReport) write(ctx context.Context, events []consume.Failing, more bool) error {
	if len(events) == 0 && !r.stored {
		return nil
	}
	defer r.in.queue.enter(ctx)()
	err := r.table.Report(ctx, r.sub, r.process, events, more, reportLasts)
	r.stored = len(events) > 0 || err != nil && r.stored
	return err
}

// warn logs the first of several errors in a row.
func (r *failureReport) warn(ctx context.Context, err error) {
	if err != nil && !r.warned && ctx.Err() == nil {
		r.in.log.Get().WarnContext(ctx, "failing events not reported to seambus status", "topic", r.sub.Topic, "group", r.sub.Group, "error", err)
	}
	r.warned = err != nil
}
