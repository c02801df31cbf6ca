package bus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch"
	"github.com/seambus/seambus/bus/internal/watch"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// Watch calls fn in each process of the service, for each event of type E that is published after the
// bus has become ready. Use it to clear a cache, or to push a change to connected browsers:
//
//	bus.Watch(b, Prices, func(ctx context.Context, e PriceChanged) { cache.Delete(e.SKU) }, bus.OnMissed(clearCache))
//
// The watchers of a topic are called one after the other, with the events of a key in their order. There
// is no transaction, retry or dead letter, and a panic is only reported. fn may also get a copy of an event,
// a stale one, or one from before the start. The process skips events that were published more than ten minutes
// before its start, if the transport knows [transport.Delivery.Published], and then calls the function of [OnMissed].
// If E is an interface, fn gets all events that implement it.
// In a stop, watchers run until the handlers have drained, and in an app until its last request has ended.
// Then their context ends.
//
// A slow watcher delays only the watchers of its topic in its process. If it has not returned after 35 seconds,
// the log, [Bus.Health] and `seambus status` report it. A process catches up after an outage. If it may
// have missed events, it calls the function of [OnMissed].
//
// Watch needs the service's name from [WithSource], and [WithInbox] with a database that all processes share;
// for SQLite see [WithOneMachine].
// One ordinary group, "<source>-watch", copies the topic into that database. The copies stay for ten minutes,
// and their ids as long as all ids of the inbox. List the topic under the key watch of the configuration file,
// so that `seambus migrate up` and `seambus create` prepare the two tables and the group. On PostgreSQL each
// process keeps one connection for notifications. The group begins with new events if the transport can, and
// takes no defaults from the bus but its inbox, its keys and [WithAnyOrder].
//
// The options may be [OnMissed], [WithDecoder], [WithIgnoreUnknown] and [WithAnyOrder]. [Bus.Run] reports all problems.
func Watch[E event.Event](b *Bus, topic *event.Topic, fn func(context.Context, E), opts ...SubscribeOption) {
	rt, opts := reflect.TypeFor[E](), withoutNil(opts)
	add := subscribeOption{apply: func(s *subscription) {
		s.becomeCopier(b)
		wire, known := s.Topic.TypeName(rt)
		switch {
		case fn == nil:
			s.errs = append(s.errs, fmt.Errorf("watcher of %s is nil", rt))
		case !known && rt.Kind() != reflect.Interface:
			s.errs = append(s.errs, consume.UnknownType(s.Topic, rt))
		}
		s.checkForWatchers(opts)
		s.watchers = append(slices.Clip(s.watchers), watch.Watcher{Type: wire, Call: func(ctx context.Context, e event.Event) {
			if v, ok := e.(E); ok {
				fn(ctx, v)
			}
		}})
	}}
	Subscribe(b, topic, watchstore.Group(b.config.source), append([]SubscribeOption{add}, opts...)...)
}

// OnMissed is an option of [Watch]. The process calls fn if it may have missed events of the topic, so
// that it can clear its cache or tell its browsers to load again. Later events follow as usual.
//
// This happens if the process is more than ten minutes behind, if it cannot decode or decrypt an event or
// does not know its type, after a failover of the database or a restart of PostgreSQL, if a restore removes copies
// that it has read, if the transport reports a loss, if it skips an old event, and when a [Bus.Clone] continues.
// fn runs between the calls of the watchers. Without this option, or if fn panics, [Bus.Health] and
// `seambus status` report the gap for ten minutes. The process stays ready.
//
// While a decoder or a codec returns [Unavailable], the watchers wait for up to ten minutes, and miss nothing.
func OnMissed(fn func(context.Context)) SubscribeOption {
	return missedOption{subscribeOption{apply: func(s *subscription) {
		if fn == nil || s.watchers == nil {
			s.errs = append(s.errs, errors.New("bus.OnMissed needs a function, and is only an option of bus.Watch"))
		}
		s.missed = append(slices.Clip(s.missed), fn)
	}}}
}

type missedOption struct{ subscribeOption }

// checkForWatchers refuses options with which the group could hold or give up an event without telling the watchers.
func (s *subscription) checkForWatchers(opts []SubscribeOption) {
	for _, o := range opts {
		name, _ := o.setting()
		if _, missed := o.(missedOption); !missed && !slices.Contains([]string{"bus.WithDecoder", "bus.WithIgnoreUnknown", "bus.WithAnyOrder"}, name) {
			s.errs = append(s.errs, fmt.Errorf("bus.Watch accepts only the options bus.OnMissed, bus.WithDecoder, bus.WithIgnoreUnknown "+
				"and bus.WithAnyOrder: remove %s, or its setting in the config file", cmp.Or(name, "the other option")))
		}
	}
}

// watching is the part of a subscription that copies a topic for watchers. It is empty for other ones.
type watching struct {
	watchers []watch.Watcher
	missed   []func(context.Context)
	watched  *atomic.Bool // the watchers have run; clones share it
}

func (w *watching) copies() bool { return w.watchers != nil }

// copyTimeout also bounds how long a frozen process keeps the copies of a topic locked.
const copyTimeout = 10 * time.Second

// becomeCopier gives s the settings of a group that copies events. The defaults of the bus are meant for
// handlers: a rate limit or a middleware could delay or drop events.
func (s *subscription) becomeCopier(b *Bus) {
	if s.watched != nil {
		return
	}
	s.watched, s.Batches, s.beginning = new(atomic.Bool), true, BeginWithNew
	s.Settings = shared{
		Inbox: s.Settings.Inbox, Keys: s.Settings.Keys, AnyOrder: s.Settings.AnyOrder, Unversioned: true,
		Timeout: copyTimeout, Concurrency: 1, BatchSize: defaultBatchSize,
	}
	if s.Settings.Inbox == nil {
		s.beginning = BeginWithOldest // so that there is one error
		s.errs = append(s.errs, errors.New("bus.Watch needs a database to distribute events to every process: add the inbox setting to "+
			"the config file, or use bus.WithInbox"))
	}
	if b.config.source == "" && b.transport.Broker() == nil {
		s.errs = append(s.errs, errors.New("bus.Watch needs the name of the service, because each service has its own group: add the "+
			"service setting to the config file, or use bus.WithSource"))
	}
}

// WithOneMachine says that all processes of the service run on one machine, and open the same SQLite file
// as their inbox. With such an inbox and a broker such as Kafka or NATS, [Watch] needs this option: a
// process with its own file would get only its share of the events. Default: [Bus.Run] fails.
func WithOneMachine() Option { return busOption(func(c *config) { c.oneMachine = true }) }

// mayHaveOwnFiles reports whether the broker of s can divide its events among processes that do not share
// an SQLite file. A broker in a database is probably in the same file.
func (b *execution) mayHaveOwnFiles(s *subscription) bool {
	caps := b.transportOf(s).Capabilities()
	return caps.Durable && !caps.InDatabase && !b.config.oneMachine
}

// openFeeds takes the position of each watched topic, and gives its subscription the handler that copies.
// It must run before the subscriptions open. Without watchers it returns nil.
func (b *execution) openFeeds(ctx context.Context, members []*member) (feeds *watch.Feeds, err error) {
	for _, m := range members {
		if m.watchers == nil || m.main != nil {
			continue
		}
		if feeds == nil {
			if feeds, err = watch.Open(ctx, m.Settings.Inbox.DB(), m.beginner.inbox.Migrates, b.config.logger, b.transport.Incidents); err != nil {
				return nil, err
			}
		}
		if !feeds.OnServer() && b.mayHaveOwnFiles(m.subscription) {
			return nil, fmt.Errorf("%w: the watchers of topic %q miss events unless all processes share the inbox's SQLite file: "+
				"put the inbox on a database server, or pass bus.WithOneMachine if they do share it", ErrConfig, m.Topic.Name())
		}
		feed, err := feeds.Add(ctx, watch.Topic{
			Topic: m.Topic, Group: m.Group, Decoder: m.EnvelopeReader(), Keys: m.Keys(), Watchers: m.watchers, Missed: m.missed,
			IgnoreUnknown: m.IgnoreUnknown, Resumed: m.watched.Swap(true), Monitor: m.Monitor(), Limit: consume.DefaultTimeout + dispatch.CloseGrace,
			Tracer: consume.NewTracer(b.config.tracer, b.transportOf(m.subscription).Capabilities().Name, b.config.baggage),
		})
		if err != nil {
			return nil, err
		}
		m.Copier, m.Settings.Middleware = dispatch.MessageHandler(feed.Copy), []message.HandlerMiddleware{feed.Guard}
	}
	return feeds, nil
}
