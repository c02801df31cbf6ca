package bustest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// Advance moves time forward by d for scheduled events, saga deadlines and Outbox.Every schedules.
// They become due one at a time, and Advance calls [Kit.Settle] after each, so events that handlers
// schedule within d are included.
//
// In a synctest bubble, Advance sleeps. It also waits for retries, so more than d may pass. If the
// handlers cannot keep up with a schedule, as during an outage, Advance returns just before the
// schedule's next occurrence and leaves the events unsettled. While more than a day remains, the
// inbox deletes expired IDs and sagas daily instead of hourly.
//
// Outside a bubble, Advance moves the stored timestamps back, and time.Now is unaffected. A
// schedule's function then receives a time in the future, so an event scheduled relative to that
// time arrives late. Retries, retention and leases are not advanced, and schedules must be declared
// on [Kit.Outbox] or [Kit.Stack].
func (k *Kit) Advance(d time.Duration) {
	k.tb.Helper()
	if d < 0 {
		k.tb.Fatalf("bustest: advance by %v: want zero or more", d)
	}
	if k.bubble {
		k.settleUnlessBehind()
		k.hints.wakeAt.Store(time.Now().Add(d).Unix())
		time.Sleep(d)
		k.settleUnlessBehind()
		return
	}
	for end := k.databases.now().Add(d); ; {
		for _, box := range k.boxes {
			if err := outboxlink.Of(box).RecordDue(k.ctx, time.Duration(k.databases.ahead.Load())); err != nil {
				k.tb.Fatalf("bustest: advance: %v", err)
			}
		}
		k.Settle()
		next, err := k.databases.nextDue(k.ctx, end, k.cfg.patience)
		if err == nil && next.IsZero() {
			return
		}
		if err == nil {
			err = k.databases.hasten(k.ctx, max(next.Sub(k.databases.now()), 0)+time.Millisecond)
		}
		if err != nil {
			k.tb.Fatalf("bustest: advance: %v", err)
		}
		for _, box := range k.boxes {
			box.Committed()
		}
	}
}

// now returns the real time plus what Advance has skipped.
func (w *databases) now() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }

// nextDue returns the next time up to end at which something is due, or else end. After end it returns zero.
func (w *databases) nextDue(ctx context.Context, end time.Time, patience time.Duration) (time.Time, error) {
	first, found := end, w.now().Before(end)
	consider := func(t time.Time) {
		if !t.After(first) {
			first, found = t, true
		}
	}
	for _, d := range w.all() {
		box, err := outboxstore.Open(ctx, d.db, d.prefix, outboxstore.Patience)
		if err != nil {
			return time.Time{}, err
		}
		due, dueErr := box.Due.Next(ctx)
		schedules, err := d.store.Schedules(ctx)
		if err = errors.Join(dueErr, err); err != nil {
			return time.Time{}, err
		}
		if !due.IsZero() {
			consider(due.Add(time.Duration(w.ahead.Load())))
		}
		for _, s := range schedules {
			if !s.Next.IsZero() && w.now().Sub(s.Next) > patience {
				return time.Time{}, fmt.Errorf("schedule %q was due at %v but recorded no event: declare it on Kit.Outbox", s.Name, s.Next)
			}
			if !s.Next.IsZero() {
				consider(s.Next)
			}
		}
	}
	if !found {
		return time.Time{}, nil
	}
	return first, nil
}

// hasten moves the sagas first, so that an instance knows of its deadline's new time when the event comes.
func (w *databases) hasten(ctx context.Context, d time.Duration) error {
	for _, one := range w.all() {
		sagas, err := sagastore.For(one.db)
		if err == nil && one.prefix == dialect.DefaultPrefix { // once for each database
			err = sagas.Hasten(ctx, d)
		}
		if err != nil && dialect.TroubleOf(err) != dialect.NoTables { // a watched database may have only an outbox
			return err
		}
		box, err := outboxstore.Open(ctx, one.db, one.prefix, outboxstore.Patience)
		if err == nil {
			err = box.Due.Hasten(ctx, d)
		}
		if err != nil {
			return err
		}
	}
	w.ahead.Add(int64(d))
	return nil
}
