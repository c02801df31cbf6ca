package sweep

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// Served is the set of subscriptions for which the program uses an inbox. Its zero value is empty
// and ready to use. It is safe for concurrent use.
type Served struct {
	all   sync.Map     // keys are inboxstore.Subscription
	types sync.Map     // consume.Types by inboxstore.Subscription
	added atomic.Int64 // rises after each new key of all
	once  sync.Once
	grown chan struct{}
}

// Add adds a subscription. The group or the topic is empty if it is not known. The inbox calls Add
// for each event, so a known subscription costs only one lookup.
func (s *Served) Add(group, topic string) {
	if _, known := s.all.Load(inboxstore.Subscription{Group: group, Topic: topic}); known {
		return
	}
	s.all.Store(inboxstore.Subscription{Group: group, Topic: topic}, nil)
	s.added.Add(1)
	select {
	case s.changed() <- struct{}{}:
	default:
	}
}

// SetTypes makes the next sweep store which types of events a subscription ignores.
func (s *Served) SetTypes(group, topic string, t consume.Types) {
	s.types.Store(inboxstore.Subscription{Group: group, Topic: topic}, t)
}

// onBus reports whether a bus has attached a subscription of the group.
func (s *Served) onBus(group string) bool {
	for sub := range s.types.Range {
		if sub.(inboxstore.Subscription).Group == group {
			return true
		}
	}
	return false
}

// changed returns a channel that receives a signal after a subscription was added.
func (s *Served) changed() chan struct{} {
	s.once.Do(func() { s.grown = make(chan struct{}, 1) })
	return s.grown
}

// topics returns the known topics of each group. A bus names them; a plain router does not.
func (s *Served) topics() map[string][]string {
	groups := make(map[string][]string)
	for key := range s.all.Range {
		sub := key.(inboxstore.Subscription)
		topics := groups[sub.Group]
		if sub.Topic != "" {
			topics = append(topics, sub.Topic)
		}
		groups[sub.Group] = topics
	}
	return groups
}

// retentions says how long the data of each subscription in the database is kept.
type retentions struct {
	known  map[inboxstore.Subscription]inboxstore.Retention
	others inboxstore.Retention // of groups that are not in known
	stored bool                 // the database user may use the table of retentions
}

// unchosenStale is the column's default for stale events, so a row may have it although no user chose it.
// Only the subscription's own service applies this value.
const unchosenStale = 30 * 24 * time.Hour

// retentions stores the retentions of this inbox's subscriptions, and returns those of all. If
// starting is true, the program may not have added its handlers yet.
func (s *Sweeper) retentions(ctx context.Context, starting bool, of brokers) (*retentions, error) {
	groups := s.cfg.Served.topics()
	own := s.cfg.Own
	known, err := s.cfg.Store.Subscriptions.Retentions(ctx)
	subs := subscriptionsOf(groups, known)
	if err == nil {
		s.warnOfSuccessors(ctx, subs, known)
	}
	for _, sub := range subs {
		own := s.ownFor(of[sub])
		// A row without a topic tells operators that the group is a plain router. A bus that waits for
		// its broker has no topics yet either.
		_, stored := known[sub]
		startingBus := sub.Topic == "" && !stored && s.cfg.Served.onBus(sub.Group)
		if err == nil && known[sub] != own && !startingBus {
			err = dialect.RetryDeadlocks(ctx, func() error { return s.cfg.Store.Subscriptions.SetRetention(ctx, sub, own) })
		}
		known[sub] = own
	}
	if dialect.TroubleOf(err) == dialect.Denied {
		s.cfg.Log.Get().WarnContext(ctx, "other services cannot see this inbox's retentions: grant SELECT, INSERT and UPDATE on seambus_retentions",
			slog.Any("error", err))
	} else if err != nil {
		return nil, err
	}
	r := &retentions{known: known, stored: err == nil}
	switch services := slices.Collect(maps.Values(known)); {
	case len(groups) == 0 && !starting && !slices.Contains(services, own): // a program that only cleans up
		r.others = own
		if len(known) > 0 && own != s.cfg.Defaults {
			s.cfg.Log.Get().WarnContext(ctx, "the retentions of this program do not apply to services that have stored their own: set them in those services")
		}
	case r.stored:
		r.others = longest(append(services, own, s.cfg.Defaults))
	}
	for sub, stored := range known {
		if stored.Stale == unchosenStale && !slices.Contains(subs, sub) {
			stored.Stale = 0
			known[sub] = stored
		}
	}
	return r, nil
}

// subscriptionsOf returns the subscriptions of groups. A group without known topics has all its
// stored subscriptions.
func subscriptionsOf(groups map[string][]string, stored map[inboxstore.Subscription]inboxstore.Retention) (all []inboxstore.Subscription) {
	for group, topics := range groups {
		if topics == nil && group != "" {
			topics = []string{""}
			for sub := range stored {
				if sub.Group == group {
					topics = append(topics, sub.Topic)
				}
			}
		}
		for _, topic := range topics {
			all = append(all, inboxstore.Subscription{Group: group, Topic: topic})
		}
	}
	return all
}

// of returns the retention of a subscription. An empty group or topic gets the longest retention
// that it matches, as a filter would.
func (r *retentions) of(sub inboxstore.Subscription) inboxstore.Retention {
	if sub.Topic != "" {
		for _, topic := range []string{sub.Topic, ""} {
			if found, ok := r.known[inboxstore.Subscription{Group: sub.Group, Topic: topic}]; ok {
				return found
			}
		}
	}
	return longest(r.ofGroup(sub.Group))
}

// ofGroup returns the retentions that topics of a group have, at least one.
func (r *retentions) ofGroup(group string) (all []inboxstore.Retention) {
	for sub, found := range r.known {
		if sub.Group == group || group == "" {
			all = append(all, found)
		}
	}
	if all == nil || group == "" {
		all = append(all, r.others)
	}
	return all
}

// longest returns the retention that keeps everything that any of all keeps.
func longest(all []inboxstore.Retention) inboxstore.Retention {
	longer := func(a, b time.Duration) time.Duration {
		if a == 0 || b == 0 {
			return 0
		}
		return max(a, b)
	}
	l := all[0]
	for _, r := range all[1:] {
		l.IDs = longer(l.IDs, r.IDs)
		l.Dead = longer(l.Dead, r.Dead)
		l.Discarded = longer(l.Discarded, r.Discarded)
		l.Stale = longer(l.Stale, r.Stale)
		l.ExpireVersions = l.ExpireVersions && r.ExpireVersions
	}
	return l
}
