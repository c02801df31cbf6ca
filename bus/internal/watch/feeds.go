// Package watch runs the watchers of a bus. For each watched topic, an ordinary subscription with an
// inbox calls [Feed.Copy] in one process of the service, and each process reads the copies. So the
// broker sees one group, and a process leaves nothing behind.
//
//	feeds.go   what the topics of a bus share: the start, hints, the end
//	copy.go    the handler of the group, and the upkeep of its copies
//	reader.go  reads the copies of one topic, and calls its watchers
package watch

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // programs may rely on this package to register the driver

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/transport"
)

// Watcher is one call of bus.Watch.
type Watcher struct {
	// Type is the wire name of its events. If it is empty, Call gets all events.
	Type string
	Call func(context.Context, event.Event)
}

// Topic is what a program has registered for one topic.
type Topic struct {
	*event.Topic

	Group    string
	Decoder  event.Decoder
	Keys     event.Keys
	Tracer   *consume.Tracer
	Watchers []Watcher
	Missed   []func(context.Context)
	// Monitor is that of the group. It follows the watchers too, and finds them overdue after Limit.
	Monitor *consume.Monitor
	Limit   time.Duration
	// IgnoreUnknown is true if an event of a type that the topic does not list is not a missed one.
	IgnoreUnknown bool
	// Resumed is true if the watchers have run before, in a bus of which this one is a clone.
	Resumed bool
}

// Feeds has the watched topics of one run of a bus. Its methods accept nil, which has none.
type Feeds struct {
	db        *sql.DB
	store     *watchstore.Store
	log       *slog.Logger
	incidents func() []transport.Incident
	all       []*Feed
	tasks     []func(context.Context)
	hints     *hint.Channel // nil if other processes only poll
	running   sync.WaitGroup
}

// Feed is one watched topic.
type Feed struct {
	Topic

	of   *Feeds
	name watchstore.Topic
	log  *slog.Logger
	wake chan struct{}
	done atomic.Int64 // the position up to which all calls have returned; -1 before the first read
	// oldest is the time of the oldest event that the watchers get.
	oldest time.Time

	losses sync.Mutex
	told   map[string]bool // losses on the broker of which the readers know

	// Only the reader's goroutine uses these.
	position watchstore.Position
	gap      string // the cause of a gap that is not reported yet
	// panicked is true if a watcher's panic is not reported as a gap yet. That report waits until panicDue.
	panicked bool
	panicDue time.Time
	// outageSince is zero unless the latest try to decode an event has returned event.Unavailable.
	outageSince time.Time
	// failed has the type of the latest event that has not reached all its watchers, or is nil.
	failed *string
}

// Open checks the tables in the inbox's database. incidents returns those of the transport.
func Open(ctx context.Context, db *sql.DB, migrate bool, log *slog.Logger, incidents func() []transport.Incident) (*Feeds, error) {
	store, err := watchstore.Open(ctx, db, migrate)
	if err != nil {
		return nil, fmt.Errorf("watchers need the tables seambus_watch and seambus_watch_ends: list the topics under the watch setting "+
			"and run `seambus migrate up`, or run it with --set watch: %w", err)
	}
	hints := hint.Open(ctx, db, "seambus_watch", dbpool.Patience, func() *slog.Logger { return log })
	return &Feeds{db: db, hints: hints, store: store, log: log, incidents: incidents}, nil
}

// OnServer reports whether the database is a server, and not a file.
func (fs *Feeds) OnServer() bool { return fs.store.Shared() }

// longBefore is how long before its start an event must have been published so that a process skips it. The
// time of the event is from another machine, so the process also tells its watchers of a skipped event.
// The publication time is used instead of the event's time, because the event may have waited in an outbox.
const longBefore = 10 * time.Minute

// Add adds a topic. Its watchers get each event that is copied from now on, unless it was published long ago.
// The group copies such an event all the same, because another process may have been running then.
func (fs *Feeds) Add(ctx context.Context, t Topic) (f *Feed, err error) {
	f = &Feed{
		Topic: t, of: fs, name: watchstore.Topic{Group: t.Group, Name: t.Name()}, log: fs.log.With("topic", t.Name()),
		wake: make(chan struct{}, 1), oldest: time.Now().Add(-longBefore),
	}
	if f.position, err = fs.store.End(ctx, f.name); err != nil {
		return nil, fmt.Errorf("watch %q: %w", t.Name(), dialect.Explain(err))
	}
	if t.Resumed {
		f.gap = gapClone
	}
	f.done.Store(-1)
	fs.all = append(fs.all, f)
	return f, nil
}

// AddTask makes Start run task alongside the watchers. task must return when its context is canceled.
func (fs *Feeds) AddTask(task func(context.Context)) { fs.tasks = append(fs.tasks, task) }

// Start runs the watchers until ctx ends.
func (fs *Feeds) Start(ctx context.Context) {
	if fs == nil {
		return
	}
	for _, f := range fs.all {
		fs.running.Go(func() { f.read(ctx) })
	}
	for _, task := range fs.tasks {
		fs.running.Go(func() { task(ctx) })
	}
	quiet.Await(ctx, fs.behind)
	fs.running.Go(func() { fs.hints.Listen(ctx, hint.Source{}, fs.hinted) })
}

var errIgnoresContext = errors.New("a watcher ignores its canceled context")

// Wait waits for the watchers after the context of Start has ended, at most until ctx ends.
func (fs *Feeds) Wait(ctx context.Context) error {
	if fs == nil {
		return nil
	}
	defer fs.hints.Flush(ctx)
	ended := make(chan struct{})
	go func() {
		fs.running.Wait()
		close(ended)
	}()
	ctx, cancel := context.WithTimeout(ctx, stopping.Grace)
	defer cancel()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return errIgnoresContext
	}
}

// hinted wakes a reader when another process has copied events.
func (fs *Feeds) hinted(h hint.Hint) {
	for _, f := range fs.all {
		if h.Subject == "" || h.Subject == f.name.String() {
			f.signal()
		}
	}
}

// announce wakes the readers of all processes, after a commit.
func (f *Feed) announce() {
	f.signal()
	f.of.hints.Send(hint.Hint{Subject: f.name.String(), Parts: hint.Anything})
}

func (f *Feed) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// retryPause follows an error of the database, or an outage in decoding.
const retryPause = time.Second
