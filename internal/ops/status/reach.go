package status

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
)

// pings checks each database server once per reading, so that one that hangs delays the other
// services only by [fleet.PingTimeout]. It is safe for concurrent use.
type pings struct {
	enabled bool // a single service has no others to delay, so it may use the whole timeout
	results sync.Map
}

// silent returns an error if the server of the tables does not answer a ping. It leaves other errors
// to the read that follows, which explains them better.
func (p *pings) silent(ctx context.Context, at *fleet.Tables) error {
	if !p.enabled || !at.OnServer {
		return nil
	}
	stored, started := p.results.LoadOrStore(at.DB, &pingResult{done: make(chan struct{})})
	result := stored.(*pingResult)
	if !started {
		if err := fleet.Ping(ctx, at.DB); errors.Is(err, dialect.ErrNoAnswer) {
			result.err = err
		}
		close(result.done)
	}
	<-result.done
	return result.err
}

type pingResult struct {
	done chan struct{}
	err  error
}

// hasSilentDatabase reports whether a database of the service has not answered in this reading.
func (f *Facts) hasSilentDatabase() bool {
	return isSilent(f.InboxErr) || slices.ContainsFunc(f.Outboxes, func(box OutboxFacts) bool { return isSilent(box.Err) })
}

func isSilent(err error) bool { return dialect.TroubleOf(err) == dialect.Unanswered }
