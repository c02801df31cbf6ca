package status

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/fate"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// estimateRows is how many of an outbox's latest rows an estimate reads.
const estimateRows = 10_000

// estimate asks the outboxes for what brokers have not said. After an error the figure stays unknown.
func (w *Watcher) estimate(ctx context.Context, facts []Facts) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for i := range facts {
		s, f := &w.services[i], &facts[i]
		for sub := range f.subscriptions() {
			g, a := f.Broker.Groups[sub], f.activity(sub)
			switch {
			case g.Lag > 0 && g.Oldest < 0:
				g.Estimate = w.ageOfLag(ctx, s, sub, g.Lag)
			case s.Broker == nil && a != nil && a.Reported != nil && *a.Reported == transport.GroupState{}:
				g = GroupFacts{GroupState: unknownState, Estimate: unpublished(ctx, s, sub.Topic)}
			default:
				continue
			}
			f.Broker.Groups[sub] = g
		}
	}
}

// ageOfLag uses that the oldest of n waiting events is at least as old as the n-th latest event of the
// topic.
func (w *Watcher) ageOfLag(ctx context.Context, s *Service, sub transport.Subscription, lag int64) *transport.GroupState {
	var sources []OutboxSource
	for i := range w.services {
		sources = append(sources, w.services[i].Outboxes...)
	}
	n := int(min(lag, estimateRows))
	rows, err := latestRows(ctx, sources, outbox.Filter{Topic: sub.Topic, State: outbox.StatePublished, Limit: n})
	if err != nil || len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b outbox.Row) int { return b.Published.Compare(a.Published) })
	row := &rows[min(n, len(rows))-1]
	age := max(time.Since(row.Published), 0)
	if age <= groupLimit && int64(len(rows)) < lag { // the other events may be much older
		return nil
	}
	if age > groupLimit && s.mayHaveFinished(ctx, sub, row) { // the waiting events may be from another producer
		return nil
	}
	return &transport.GroupState{Lag: lag, Oldest: age}
}

func (s *Service) mayHaveFinished(ctx context.Context, sub transport.Subscription, row *outbox.Row) bool {
	if s.Inbox == nil {
		return true
	}
	in, err := s.Inbox(ctx)
	if err != nil {
		return true
	}
	known, err := in.Inspect(ctx)
	if err != nil {
		return true
	}
	f := &fate.Facts{
		Event: fate.Event{Type: row.Type, Row: row.State, Recorded: row.Recorded, Published: row.Published},
		Group: &known.Of(sub.Topic, sub.Group).Facts, Now: time.Now(),
	}
	found, err := in.HandledByID(ctx, row.ID)
	if slices.ContainsFunc(found, func(h inbox.Handled) bool { return h.Group == sub.Group && h.Topic == sub.Topic }) {
		f.Record = fate.RecordApplied
	}
	return err != nil || !fate.Of(f).Open
}

// unpublished returns the lag of a stopped service whose broker was in its process. Such a service
// marks a row as published only after its groups have finished it.
func unpublished(ctx context.Context, s *Service, topic string) *transport.GroupState {
	state := new(transport.GroupState)
	for _, waits := range []string{outbox.StatePending, outbox.StateHeld} {
		rows, err := latestRows(ctx, s.Outboxes, outbox.Filter{Topic: topic, State: waits, Limit: estimateRows})
		if err != nil {
			return nil
		}
		for i := range rows {
			if state.Lag++; !rows[i].Recorded.IsZero() {
				state.Oldest = max(state.Oldest, time.Since(rows[i].Recorded))
			}
		}
	}
	return state
}

// latestRows returns each event once, also if services share an outbox.
func latestRows(ctx context.Context, sources []OutboxSource, f outbox.Filter) (all []outbox.Row, err error) {
	seen := make(map[[2]string]bool)
	for _, source := range sources {
		op, err := source.Open(ctx)
		if err != nil {
			return nil, err
		}
		top, err := op.Latest(ctx)
		if err != nil {
			return nil, err
		}
		f.Newest, f.After = true, max(top-estimateRows, 0)
		rows, err := op.Rows(ctx, f)
		if err != nil {
			return nil, err
		}
		for i := range rows {
			if id := [2]string{rows[i].Source, rows[i].ID}; !seen[id] {
				seen[id], all = true, append(all, rows[i])
			}
		}
	}
	return all, nil
}
