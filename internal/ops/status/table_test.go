package status

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// This file has the table of which docs/tables/problems.md shows a short form.

// The places at which a program's code runs.
const (
	inHandler     = "handler"
	inFirstStep   = "first step"
	inSecondStep  = "second step"
	inWatcher     = "watcher"
	inBareWatcher = "watcher without OnMissed"
)

var (
	inTransaction = []string{inHandler, inSecondStep}
	inAnyHandler  = []string{inHandler, inFirstStep, inSecondStep}
	errColumn     = errors.New(`column "vat" is missing`)
)

// behaviour is what the code does with an event. end is closed when the test ends.
type behaviour func(ctx context.Context, end <-chan struct{}) error

func returns(err error) behaviour { return func(context.Context, <-chan struct{}) error { return err } }

func takes(d time.Duration) behaviour {
	return func(ctx context.Context, end <-chan struct{}) error {
		select {
		case <-time.After(d):
		case <-end:
		case <-ctx.Done():
			return ctx.Err()
		}
		return nil
	}
}

func hangs(_ context.Context, end <-chan struct{}) error { <-end; return nil }

func panics(context.Context, <-chan struct{}) error { panic(errColumn) }

// tableRow says what operators see a minute after the timeout, if one event or all events cause a behaviour.
// A result has the level, whether the whole error or the event is named, /readyz, and the alerts.
type tableRow struct {
	name     string
	places   []string
	does     behaviour
	timeout  time.Duration // default: 10 seconds
	after    time.Duration // default: a minute after the timeout
	events   int           // after the first; default: enough for an outage in each process
	healthy  bool          // the status is never critical
	one, all string
}

// notFine is all that can be said of a handler that keeps the only lock of SQLite, so that its process
// cannot report. TestHandlersThatStayInTheirTransactionAreNamed has these rows on servers.
const notFine = "not fine"

func table() []tableRow {
	const (
		fine       = "fine, -, ok, -"
		oneFails   = "warning, error, ok, GroupFailing:warning"
		allFail    = "critical, error, degraded, GroupFailing:critical"
		oneDead    = "critical, error, ok, -"
		allDead    = "critical, error, ok, GroupGivesUp:critical"
		slowedDown = "warning, error, degraded, GroupFailing:warning"
	)
	wrapped := func(err error) error { return fmt.Errorf("store: %w", err) }
	return []tableRow{
		{name: "succeeds", places: append(inAnyHandler, inWatcher), does: returns(nil), healthy: true, one: fine, all: fine},
		{name: "is slow", places: []string{inFirstStep, inWatcher}, does: takes(8 * time.Second), events: 7, healthy: true, one: fine, all: fine},
		{name: "is slow", places: inTransaction, does: takes(4 * time.Second), events: 7, healthy: true, one: fine, all: fine}, // SQLite runs one at a time
		{
			name: "takes an hour", places: []string{inFirstStep}, does: takes(time.Hour), timeout: 2 * time.Hour, after: 5 * time.Minute, healthy: true,
			one: fine, all: fine,
		},
		{
			name: "hangs", places: []string{inFirstStep}, does: hangs,
			one: "warning, event, degraded, CallHangs:warning", all: "critical, event, degraded, GroupStopped:critical",
		},
		{name: "hangs", places: inTransaction, does: hangs, one: notFine, all: notFine},
		{
			name: "hangs", places: []string{inWatcher}, does: hangs,
			one: "critical, event, degraded, GroupStopped:critical", all: "critical, event, degraded, GroupStopped:critical",
		},
		{name: "times out", places: []string{inFirstStep}, does: takes(time.Hour), one: oneFails, all: allFail},
		{name: "times out", places: inTransaction, does: takes(time.Hour), one: notFine, all: notFine},
		{name: "panics", places: inAnyHandler, does: panics, one: oneFails, all: allFail},
		{name: "panics", places: []string{inWatcher}, does: panics, one: fine, all: oneFails},
		{name: "panics", places: []string{inBareWatcher}, does: panics, one: "warning, -, degraded, GroupFailing:warning", all: slowedDown},
		{name: "returns an error", places: inAnyHandler, does: returns(errColumn), one: oneFails, all: allFail},
		{name: "returns Unavailable", places: inAnyHandler, does: returns(wrapped(bus.Unavailable(errColumn))), one: oneFails, all: allFail},
		{name: "returns Permanent", places: inAnyHandler, does: returns(wrapped(bus.Permanent(errColumn))), after: 6 * time.Second, one: oneDead, all: allDead},
		{name: "asks for 20 seconds", places: inAnyHandler, does: returns(wrapped(bus.RetryAfter(errColumn, 20*time.Second))), one: fine, all: slowedDown},
		{name: "asks for an hour", places: inAnyHandler, does: returns(bus.RetryAfter(errColumn, time.Hour)), healthy: true, one: fine, all: fine},
		{name: "returns RetryAfter of Unavailable", places: inAnyHandler, does: returns(bus.RetryAfter(bus.Unavailable(errColumn), time.Second)), one: fine, all: slowedDown},
		{name: "returns Unavailable of RetryAfter", places: inAnyHandler, does: returns(bus.Unavailable(bus.RetryAfter(errColumn, time.Hour))), one: fine, all: slowedDown},
		{name: "returns Permanent of Unavailable", places: inAnyHandler, does: returns(bus.Permanent(bus.Unavailable(errColumn))), after: 6 * time.Second, one: oneDead, all: allDead},
		{name: "returns Unavailable of Permanent", places: inAnyHandler, does: returns(bus.Unavailable(bus.Permanent(errColumn))), after: 6 * time.Second, one: oneDead, all: allDead},
		{name: "returns Permanent of RetryAfter", places: inAnyHandler, does: returns(bus.Permanent(bus.RetryAfter(errColumn, time.Second))), after: 6 * time.Second, one: oneDead, all: allDead},
		{name: "returns RetryAfter of Permanent", places: inAnyHandler, does: returns(bus.RetryAfter(bus.Permanent(errColumn), time.Second)), after: 6 * time.Second, one: oneDead, all: allDead},
	}
}

func TestOperatorsSeeWhatHandlersAndWatchersDo(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	rules := readAlerts(t)
	for _, row := range table() {
		row.timeout = cmp.Or(row.timeout, 10*time.Second)
		row.after, row.events = cmp.Or(row.after, row.timeout+time.Minute), cmp.Or(row.events, 24)
		for _, place := range row.places {
			for events, want := range map[string]string{"one": row.one, "all": row.all} {
				for _, processes := range []int{1, 3} {
					t.Run(fmt.Sprintf("%s %s/%s/%d", place, row.name, events, processes), func(t *testing.T) {
						t.Parallel()
						synctest.Test(t, func(t *testing.T) { row.try(t, place, events == "all", processes, rules, want) })
					})
				}
			}
		}
	}
}

func (row *tableRow) try(t *testing.T, place string, all bool, processes int, rules []alertRule, want string) {
	t.Helper()
	s := startService(t, dialecttest.SQLite(t), processes, place, row.timeout, func(ctx context.Context, e placed) error {
		if !all && e.Key != "bad" {
			return nil
		}
		return row.does(ctx, t.Context().Done())
	})
	synctest.Wait() // for the start
	s.publish(t, "bad")
	await.Virtual(time.Second)
	s.publish(t, numbers(row.events)...)
	var r *Report
	for range 5 {
		await.Virtual((row.after - time.Second) / 5)
		if r = s.watcher.Look(t.Context()); row.healthy && r.Level == Critical {
			t.Fatalf("a healthy group is critical: %+v", r.Problems)
		}
	}
	if want == notFine && r.Level != Fine && alertsOf(r, rules) != "-" {
		return
	}
	if got := strings.Join([]string{r.Level.String(), named(r), s.readiness(t), alertsOf(r, rules)}, ", "); got != want {
		t.Errorf("got %q, want %q: %+v", got, want, r.Problems)
	}
}

// service is a group with several processes.
type service struct {
	buses   []*bus.Bus
	inbox   *inbox.Inbox // with connections of its own
	topic   *event.Topic
	watcher *Watcher
}

// startService runs processes that call fn at a place, until the test ends.
func startService(t *testing.T, d dialecttest.Database, processes int, place string, timeout time.Duration, fn func(context.Context, placed) error) *service {
	t.Helper()
	topic := event.NewTopic("orders", placed{})
	db, broker := d.Migrated(t, dialect.SetInbox, dialect.SetWatch), memory.New()
	t.Cleanup(func() { broker.Close() })
	if d.Name == dialect.SQLite { // its writers would wait for each other in real time
		db.SetMaxOpenConns(1)
	}
	s := &service{topic: topic}
	for range processes {
		in, err := inbox.New(db)
		must(t, err)
		b, err := bus.New(broker, bus.WithInbox(in), bus.WithSource("shop"), bus.WithTimeout(timeout),
			bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 1 }}), bus.WithOutageWait(4*time.Hour)) // the defaults, without chance
		must(t, err)
		register(b, s.topic, place, fn)
		ended := make(chan error, 1)
		go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
		t.Cleanup(func() { <-ended })
		await.Receive(t, "the bus is ready", b.Ready())
		s.buses = append(s.buses, b)
	}
	var err error
	s.inbox, err = inbox.New(d.Open(t))
	must(t, err)
	s.watcher = NewWatcher([]fleet.Service{{Broker: owned(broker), Inbox: fleet.InboxOf(s.inbox)}})
	return s
}

func register(b *bus.Bus, topic *event.Topic, place string, fn func(context.Context, placed) error) {
	at := func(ctx context.Context, here string, e placed) error {
		if here != place {
			return nil
		}
		return fn(ctx, e)
	}
	switch place {
	case inHandler:
		bus.Handle(b, topic, "mail", fn)
	case inWatcher:
		bus.Watch(b, topic, func(ctx context.Context, e placed) { _ = fn(ctx, e) }, bus.OnMissed(func(context.Context) {}))
	case inBareWatcher:
		bus.Watch(b, topic, func(ctx context.Context, e placed) { _ = fn(ctx, e) })
	default:
		bus.Subscribe(b, topic, "mail", bus.Call(
			func(ctx context.Context, e placed) (int, error) { return 0, at(ctx, inFirstStep, e) },
			func(ctx context.Context, e placed, _ int) error { return at(ctx, inSecondStep, e) }))
	}
}

func (s *service) publish(t *testing.T, keys ...string) {
	t.Helper()
	for _, key := range keys {
		must(t, s.buses[0].Publish(t.Context(), s.topic, placed{key}))
	}
}

// readiness returns the worst answer of /readyz.
func (s *service) readiness(t *testing.T) string {
	t.Helper()
	order, worst := []string{"ok", "degraded", "failing"}, 0
	for _, b := range s.buses {
		w := httptest.NewRecorder()
		health.Handler(b).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, health.ReadyPath, http.NoBody))
		var answer struct {
			Status string `json:"status"`
		}
		must(t, json.Unmarshal(w.Body.Bytes(), &answer))
		worst = max(worst, slices.Index(order, answer.Status))
	}
	return order[worst]
}

// named says whether r has a whole error with its event, or the event of a call that hangs.
func named(r *Report) string {
	g := r.Groups[0]
	for _, c := range append(g.Causes(), Cause{Example: g.Parked.Example}) {
		if e := c.Example; e.ID != "" && e.Key != "" && (strings.Contains(e.Error, errColumn.Error()) || strings.Contains(e.Error, "deadline exceeded")) {
			return "error"
		}
	}
	if slices.ContainsFunc(r.Problems, func(p Problem) bool { return strings.Contains(p.Text, `with key "bad"`) }) {
		return "event"
	}
	return "-"
}

// alertRule is a rule of docs/alerts.yml. promtool tests their times.
type alertRule struct {
	Alert  string            `yaml:"alert"`
	Expr   string            `yaml:"expr"`
	Labels map[string]string `yaml:"labels"`
}

func readAlerts(t *testing.T) (all []alertRule) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/alerts.yml")
	must(t, err)
	var file struct {
		Groups []struct {
			Rules []alertRule `yaml:"rules"`
		} `yaml:"groups"`
	}
	must(t, yaml.Unmarshal(text, &file))
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	return all
}

// selector finds the series that a rule needs from the status, and their least value.
var selector = regexp.MustCompile(`(seambus_status_problem|seambus_group_failing_events)\{problem=~?"([a-z|]+)"(?:,group!="")?\}\)?(?: >= (\d+))?`)

// alertsOf returns the alerts that fire if r lasts, with their severities.
func alertsOf(r *Report, rules []alertRule) string {
	figures := r.Figures()
	var firing []string
	for _, rule := range rules {
		found := selector.FindStringSubmatch(rule.Expr)
		if found == nil {
			continue
		}
		least, _ := strconv.Atoi(found[3])
		for p := range figures.Problems {
			f, fails := figures.Failing[p]
			if slices.Contains(strings.Split(found[2], "|"), p.Kind) && (found[1] == "seambus_status_problem" || fails && f.Events >= least) {
				severity := strings.Replace(rule.Labels["severity"], "{{ $labels.level }}", f.Level, 1)
				firing = append(firing, strings.TrimPrefix(rule.Alert, "Seambus")+":"+severity)
			}
		}
	}
	if firing == nil {
		return "-"
	}
	return strings.Join(firing, " ")
}
