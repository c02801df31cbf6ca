package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	sdkmetric "go.opentelemetry.io/otel/sdk/metric"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/loggroups"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// source is something that has metrics: an outbox, the inbox, or the tables of the transport sql.
type source struct {
	what    string
	service string                      // empty unless there are several
	read    func(context.Context) error // may return a recent result
	wait    func()                      // until a running read has ended
	down    atomic.Bool
}

func (s *source) String() string {
	if s.service == "" {
		return s.what
	}
	return s.service + ": " + s.what
}

// addOutbox adds the metrics of an outbox. The database may start after this process, so the first
// read opens everything.
func (e *exposition) addOutbox(p *sdkmetric.MeterProvider, s *source, db *sql.DB, at store, every time.Duration) error {
	var op *outbox.Operator // created by the first read; the Reader makes one call at a time
	s.what = "outbox " + at.name
	reader := metrics.NewReader(every, func(ctx context.Context) (metrics.Unpublished, error) {
		err := at.ping(ctx, db)
		if err == nil && at.optional {
			err = absent(dbschema.Of(at.dialect).Applied(ctx, db, at.set, at.prefix))
		}
		if err == nil && op == nil {
			op, err = outbox.NewOperator(db, outbox.WithTablePrefix(at.prefix))
		}
		var st outbox.Status
		if err == nil {
			st, err = op.Status(ctx)
		}
		return metrics.Unpublished{Pending: st.Pending, Held: st.Held, Failed: st.Failed, Oldest: st.Oldest}, e.tell(s, err)
	})
	s.read = func(ctx context.Context) error { _, err := reader.Read(ctx); return err }
	s.wait = reader.Wait
	_, err := metrics.ObserveOutbox(p, at.name, reader.Last)
	return err
}

// addInbox adds the metrics of the inbox, if there is an inbox.
func (e *exposition) addInbox(p *sdkmetric.MeterProvider, s *source, db *sql.DB, at store, every time.Duration) error {
	var in *inbox.Inbox
	s.what = "inbox"
	reader := metrics.NewReader(every, func(ctx context.Context) (map[string]metrics.Parked, error) {
		err := at.ping(ctx, db)
		if err == nil {
			err = absent(dbschema.Of(at.dialect).Applied(ctx, db, at.set, at.prefix))
		}
		if err == nil && in == nil {
			in, err = inbox.New(db)
		}
		var groups map[string]inbox.Backlog
		if err == nil {
			groups, err = in.GroupBacklogs(ctx, inboxstore.MaxBacklog)
		}
		return parked(groups), e.tell(s, err)
	})
	s.read = func(ctx context.Context) error { _, err := reader.Read(ctx); return err }
	s.wait = reader.Wait
	_, err := metrics.ObserveInbox(p, reader.Last)
	return err
}

// addLog adds the metric of the transport sql: how long each group has had no running process.
func (e *exposition) addLog(p *sdkmetric.MeterProvider, s *source, db *sql.DB, at store, every time.Duration) error {
	s.what = "tables of the sql transport"
	reader := metrics.NewReader(every, func(ctx context.Context) (map[metrics.GroupID]time.Duration, error) {
		var groups []loggroups.Group
		err := at.ping(ctx, db)
		if err == nil {
			groups, err = logs.Groups(ctx, db, sqllog.WithTablePrefix(at.prefix))
		}
		idle := make(map[metrics.GroupID]time.Duration, len(groups))
		for _, g := range groups {
			idle[metrics.GroupID{Topic: g.Topic, Group: g.Name}] = g.Idle
		}
		return idle, e.tell(s, err)
	})
	s.read = func(ctx context.Context) error { _, err := reader.Read(ctx); return err }
	s.wait = reader.Wait
	_, err := metrics.ObserveLog(p, reader.Last)
	return err
}

// ping checks that the database answers, without creating a SQLite file. Opening an outbox or inbox
// would wait longer for an answer.
func (s store) ping(ctx context.Context, db *sql.DB) error {
	if err := s.exists(); err != nil {
		return err
	}
	return s.reach(ctx, db)
}

func absent(version int, err error) error {
	if err == nil && version == 0 {
		return metrics.ErrAbsent
	}
	return err
}

func parked(groups map[string]inbox.Backlog) map[string]metrics.Parked {
	all := make(map[string]metrics.Parked, len(groups))
	for group, b := range groups {
		all[group] = metrics.NewParked(b.Dead, consume.Classes(), event.ClassContract, b.Held, b.Ready, b.HeldKeys, b.Stale, b.Oldest)
	}
	return all
}

// tell prints a message when a source fails, and another one when it works again.
func (e *exposition) tell(s *source, err error) error {
	isDown := err != nil && !errors.Is(err, metrics.ErrAbsent)
	switch was := s.down.Swap(isDown); {
	case isDown && !was:
		sayf(e.errOut, "seambus: %s cannot be read: %s\n", s, errtext.Clean(err))
	case was && !isDown:
		sayf(e.errOut, "seambus: %s can be read again\n", s)
	}
	return err
}

// refresh reads all sources at the same time, so that a database that does not answer costs only
// one timeout. It returns all errors. usable is true if all sources of at least one service were read.
func (e *exposition) refresh(ctx context.Context) (usable bool, _ error) {
	errs := make([]error, len(e.sources))
	var wg sync.WaitGroup
	for i, s := range e.sources {
		wg.Go(func() {
			if err := s.read(ctx); err != nil && !errors.Is(err, metrics.ErrAbsent) {
				errs[i] = fmt.Errorf("%s cannot be read: %w", s, err)
			}
		})
	}
	wg.Wait()
	failed := make(map[string]bool)
	for i, s := range e.sources {
		failed[s.service] = failed[s.service] || errs[i] != nil
	}
	return len(failed) == 0 || slices.Contains(slices.Collect(maps.Values(failed)), false), errors.Join(errs...)
}
