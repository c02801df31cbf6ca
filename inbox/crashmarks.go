package inbox

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/coalesce"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// batchLinger gives the events of a batch time to join one statement.
const batchLinger = time.Millisecond

// CrashMarks returns the counter with which one subscription marks its calls after a crash. It uses
// the rows of [Inbox.Attempts], but concurrent deliveries share their statements.
func (internals) CrashMarks(in *Inbox, batches bool) *consume.Counter {
	counts := in.store.Attempts
	group := func(operation string, do markStatement) *markGroup {
		g := &markGroup{MaxKeys: store.MaxSet, Call: func(ctx context.Context, keys []consume.Key) []markResult {
			return in.runMarks(ctx, operation, keys, do)
		}}
		if batches {
			g.Linger = batchLinger
		}
		return g
	}
	return consume.NewCounter[consume.Key](&crashMarks{
		read:   group("read crash marks", counts.Histories),
		mark:   group("write crash marks", markWrite(counts.BeginAll)),
		unmark: group("revoke crash marks", markWrite(counts.GiveBackAll)),
		forget: group("delete crash marks", markWrite(counts.ForgetAll)),
	})
}

type (
	markGroup     = coalesce.Group[consume.Key, store.AttemptHistory]
	markResult    = coalesce.Result[store.AttemptHistory]
	markStatement func(ctx context.Context, group, source string, ids []string) (map[string]store.AttemptHistory, error)
)

// markWrite lets a write outlast its context for a while, so that its callers learn its result.
func markWrite(write func(ctx context.Context, group, source string, ids []string) error) markStatement {
	return func(ctx context.Context, group, source string, ids []string) (map[string]store.AttemptHistory, error) {
		late, cancel := lingering(ctx)
		defer cancel()
		return nil, dialect.RetryDeadlocks(late, func() error { return write(late, group, source, ids) })
	}
}

// runMarks runs one statement for each topic and source among the keys.
func (in *Inbox) runMarks(ctx context.Context, operation string, keys []consume.Key, do markStatement) []markResult {
	ctx, cancel := limited(ctx)
	defer cancel()
	defer in.queue.enter(ctx)()
	in.served.Add(keys[0].Group, "")
	results := make([]markResult, len(keys))
	var run func(positions []int)
	run = func(positions []int) {
		ids := make([]string, len(positions))
		for i, at := range positions {
			ids[i] = keys[at].ID
		}
		k := keys[positions[0]]
		found, err := do(ctx, k.Group, store.AttemptsSource(k.Source, k.Topic), ids)
		for i, at := range positions {
			switch {
			case err == nil:
				results[at].Value = found[ids[i]]
			case len(ids) > 1 && ctx.Err() == nil && dialect.TroubleOf(err) == dialect.NoTrouble:
				run([]int{at}) // the database may have rejected only one ID
			default:
				results[at].Err = fmt.Errorf("inbox: %s %.80q: %w", operation, ids[i], err)
			}
		}
	}
	bySource := make(map[consume.Key][]int)
	for at, k := range keys {
		k.ID = ""
		bySource[k] = append(bySource[k], at)
	}
	for _, positions := range bySource {
		run(positions)
	}
	return results
}

// crashMarks is a [consume.Store] whose Begin does not return the count.
type crashMarks struct{ read, mark, unmark, forget *markGroup }

func (m *crashMarks) Interrupted(ctx context.Context, k consume.Key) ([]event.Failure, int, error) {
	if err := checkSource(k.Source); err != nil {
		return nil, 0, err
	}
	h, err := m.read.Do(ctx, k)
	return h.Failures, withoutResult(h), err
}

func (m *crashMarks) Begin(ctx context.Context, k consume.Key) (int, error) {
	_, err := m.mark.Do(ctx, k)
	return 0, err
}

func (m *crashMarks) GiveBack(ctx context.Context, k consume.Key) error {
	_, err := m.unmark.Do(ctx, k)
	return err
}

func (m *crashMarks) Forget(ctx context.Context, k consume.Key) error {
	_, err := m.forget.Do(ctx, k)
	return err
}
