package bus

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/transport"
)

// startReports lets each inbox store what its subscriptions do, until ctx ends. That is after the drain,
// during which a slow call may still run.
func (b *execution) startReports(ctx context.Context, wg *sync.WaitGroup) {
	for _, in := range b.inboxes() {
		var attached consume.Inbox
		var all []consume.Reporter
		for _, s := range b.effective {
			if s.Settings.Inbox == in {
				r, t := s.Reporter(version()), b.transportOf(s)
				if t.Broker() != nil {
					r.Local = t
				}
				attached, all = s.Attached, append(all, r)
				wg.Go(func() { reportStalls(ctx, s, t) })
			}
		}
		wg.Go(func() { attached.Report(ctx, all) })
	}
}

// stallsEvery is how often reportStalls asks a transport. The answer comes from memory.
const stallsEvery = 10 * time.Second

// reportStalls adds the stalls of a transport to the report of s, until ctx ends. It returns at once
// if the transport can tell its lag, because the status then sees that the group stands still.
func reportStalls(ctx context.Context, s *subscription, t broker.Transport) {
	if t.Can(broker.Inspect) || !t.Can(broker.Incidents) {
		return
	}
	for tick := time.Tick(stallsEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		var cause error
		for _, i := range t.Incidents() {
			if i.Kind == transport.Stall && i.Topic == s.Topic.Name() && i.Group == s.Group {
				cause = i.Err
			}
		}
		s.Monitor().SetBrokerStall(cause)
	}
}
