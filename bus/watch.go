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

// Watch calls fn in every replica of the service for each event of type E published after the bus
// becomes ready. Use it to invalidate a cache, or to push changes to connected browsers:
//
//	bus.Watch(b, Prices, func(ctx context.Context, e PriceChanged) { cache.Delete(e.SKU) }, bus.OnMissed(clearCache))
//
// A topic's watchers are called sequentially, in order per key. If E is an interface, fn receives
// all events that implement it. There are no transactions, retries or dead letters, so if fn
// panics, the event counts as missed. fn may also receive duplicates, stale events, and events from
// before startup. A process skips events that were published more than ten minutes before it
// started, and calls the [OnMissed] function instead. This requires a transport that reports the
// publish time ([transport.Delivery.Published]).
//
// A slow watcher delays only its own topic's watchers in its own process. If it has not returned
// after 35 seconds, this is reported in the log, [Bus.Health] and `seambus status`. A process
// catches up after an outage, and calls the [OnMissed] function if it may have missed events.
// During shutdown, watchers keep running until the handlers have drained and, in an app, until the
// last request has finished. Their context is then canceled.
//
// Watch requires a service name ([WithSource]) and an inbox ([WithInbox]) in a database that all
// replicas share; for SQLite, see [WithOneMachine]. An ordinary consumer group, "<source>-watch",
// copies the topic into that database. The copies are retained for ten minutes, and their IDs for
// the inbox's usual retention. The group starts with new events if the transport supports that. Of
// the bus's options, it inherits only the inbox, the encryption keys and [WithAnyOrder]. On
// PostgreSQL, each process keeps one connection open for notifications.
//
// List the topic under watch in the config file, so that `seambus migrate up` and `seambus create`
// set up the two tables and the group. The supported options are [OnMissed], [WithDecoder],
// [WithIgnoreUnknown] and [WithAnyOrder]. [Bus.Run] reports all registration errors.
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

// OnMissed is a [Watch] option that calls fn when the process may have missed events, so that you
// can clear a cache or tell browsers to reload. fn runs between watcher calls, and later events are
// delivered as usual. It is called when:
//
//   - the process is more than ten minutes behind, or skips an old event;
//   - an event cannot be decoded or decrypted, or has an unknown type;
//   - a watcher panics (further panics within a minute share one call at the end of that minute);
//   - the database fails over, PostgreSQL restarts, or a restore removes copies that the process
//     has read;
//   - the transport reports a loss; or
//   - the watchers restart in a bus from [Bus.Clone].
//
// Without this option, or if fn panics, [Bus.Health] and `seambus status` report the gap for ten
// minutes, but the process stays ready.
//
// While a decoder or codec returns [Unavailable], the watchers wait for up to ten minutes without
// missing events.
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
	watched  *atomic.Bool                                       // the watchers have run; clones share it
	tasks    []func(ctx context.Context, ready <-chan struct{}) // see RunWithWatchers
}

func (w *watching) copies() bool { return w.watchers != nil }

// RunWithWatchers makes the bus run task for as long as the watchers of topic. ready is the channel
// of [Bus.Ready] for the bus that is running, which may be a clone of b. Call it after [Watch].
func (internals) RunWithWatchers(b *Bus, topic *event.Topic, task func(ctx context.Context, ready <-chan struct{})) {
	Subscribe(b, topic, watchstore.Group(b.config.source), subscribeOption{apply: func(s *subscription) {
		s.tasks = append(slices.Clip(s.tasks), task)
	}})
}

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

// WithOneMachine declares that all processes of the service run on one machine and share the same
// SQLite file as their inbox. A process with its own file would receive only some of the watched
// events. With a SQLite inbox and a broker such as Kafka or NATS, [Bus.Run] therefore rejects
// [Watch] unless you pass this option.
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
		for _, task := range m.tasks {
			feeds.AddTask(func(ctx context.Context) { task(ctx, b.ready) })
		}
		m.Copier, m.Settings.Middleware = dispatch.MessageHandler(feed.Copy), []message.HandlerMiddleware{feed.Guard}
	}
	return feeds, nil
}
