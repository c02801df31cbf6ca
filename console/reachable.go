package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

const (
	// probeTimeout is how long a database may take to return one row before pages omit it.
	probeTimeout = 3 * time.Second
	// recheckWait is how long a page waits for a database whose previous probe failed.
	recheckWait = 250 * time.Millisecond
)

var errNoResponse = fmt.Errorf("no response within %v", probeTimeout)

// probe checks whether an inbox or outbox can be read. Pages probe first and do not limit their own
// queries, because a search may legitimately take longer than a user would wait for a dead server.
type probe struct {
	name string
	read func(context.Context) error

	mu      sync.Mutex
	running chan struct{} // closed when the current read returns; nil if there is none
	began   time.Time     // of the current read
	err     error         // of the latest read
}

// probesOf returns a probe for each *fleet.Inbox and *fleet.Outbox. A single service needs none,
// because it cannot delay the pages of another one.
func probesOf(services []fleet.Service) map[any]*probe {
	if len(services) < 2 {
		return nil
	}
	all := make(map[any]*probe)
	for _, s := range services {
		if in := s.Inbox; in != nil {
			all[in] = &probe{name: strings.TrimSpace(s.Name + " inbox"), read: func(ctx context.Context) error {
				if _, err := in.LatestHandled(ctx, inbox.HandledFilter{Limit: 1}); err != nil {
					return err
				}
				_, err := in.Parked(ctx, inbox.Filter{State: inbox.StateDead, Limit: 1, NoPayload: true})
				return err
			}}
		}
		for _, box := range s.Outboxes {
			all[box] = &probe{name: strings.TrimSpace(s.Name + " outbox " + box.Name()), read: func(ctx context.Context) error {
				_, err := box.Latest(ctx)
				return err
			}}
		}
	}
	return all
}

// check returns why the tables cannot be read. Concurrent calls share one read.
func (p *probe) check(ctx context.Context) error {
	p.mu.Lock()
	if p.running == nil {
		p.running, p.began = make(chan struct{}), time.Now()
		go p.run(context.WithoutCancel(ctx))
	}
	done, err, wait := p.running, p.err, recheckWait
	if err == nil {
		err, wait = errNoResponse, probeTimeout-time.Since(p.began)
	}
	p.mu.Unlock()
	select {
	case <-done:
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.err
	case <-time.After(wait):
		return err
	}
}

func (p *probe) run(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := p.read(ctx)
	if err != nil && ctx.Err() != nil {
		err = errNoResponse
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.running)
	p.running, p.err = nil, err
}

// reachable returns copies of the services without the inboxes and outboxes that cannot be read. The
// page names those.
func (q *request) reachable(services ...fleet.Service) []fleet.Service {
	var wg sync.WaitGroup
	var mu sync.Mutex
	down := make(map[any]bool)
	check := func(tables any) {
		if p := q.c.probes[tables]; p != nil {
			wg.Go(func() {
				if err := p.check(q.Context()); err != nil {
					mu.Lock()
					defer mu.Unlock()
					down[tables], q.outages[p.name] = true, errtext.Clean(err)
				}
			})
		}
	}
	for _, s := range services {
		check(s.Inbox)
		for _, box := range s.Outboxes {
			check(box)
		}
	}
	wg.Wait()
	services = slices.Clone(services)
	for i := range services {
		s := &services[i]
		if down[s.Inbox] {
			s.Inbox = nil
		}
		s.Outboxes = slices.DeleteFunc(slices.Clone(s.Outboxes), func(box *fleet.Outbox) bool { return down[box] })
	}
	return services
}

// services returns the reachable part of all services.
func (q *request) services() []fleet.Service { return q.reachable(q.c.services...) }

// listed returns the reachable part of the service that the request specifies, or of all services.
func (q *request) listed() ([]fleet.Service, error) {
	if !q.Form.Has("s") {
		return q.services(), nil
	}
	s, err := q.service()
	if err != nil {
		return nil, err
	}
	return q.reachable(*s), nil
}

// service returns the service that the request specifies, or otherwise the first one.
func (q *request) service() (*fleet.Service, error) {
	name, given := q.Form["s"]
	for i := range q.c.services {
		if s := &q.c.services[i]; !given || s.Name == name[0] {
			return s, nil
		}
	}
	return nil, missing("The console does not know the service %q.", q.FormValue("s"))
}

var errUnreachable = refusal{http.StatusServiceUnavailable, "The database cannot be read. Nothing was changed. Try again when it is back."}

// inbox is like [request.service], but requires a reachable inbox.
func (q *request) inbox() (*fleet.Service, error) {
	s, err := q.service()
	switch {
	case err != nil:
		return nil, err
	case s.Inbox == nil:
		return nil, missing("The service %q has no inbox.", s.Name)
	case !q.canRead(s.Inbox):
		return nil, errUnreachable
	}
	return s, nil
}

func (q *request) canRead(in *fleet.Inbox) bool {
	return q.reachable(fleet.Service{Inbox: in})[0].Inbox != nil
}

// notFound is like [missing], unless an unreachable database may contain what the user asked for.
func (q *request) notFound(format string, args ...any) error {
	if len(q.outages) > 0 {
		return refusal{http.StatusServiceUnavailable, "Nothing was found in the databases that can be read."}
	}
	return missing(format, args...)
}
