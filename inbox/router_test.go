package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// process is a Watermill router with an inbox of its own. Each handler has its own subscriber.
type process struct {
	t     *testing.T
	in    *inbox.Inbox
	feeds map[string]feed

	mu        sync.Mutex
	calls     []string // handler:id
	returns   bool     // each handler returns a message
	broken    bool     // the publisher fails
	published []*message.Message
}

type feed chan *message.Message

func (f feed) Subscribe(ctx context.Context, _ string) (<-chan *message.Message, error) {
	context.AfterFunc(ctx, func() { close(f) })
	return f, nil
}

func (feed) Close() error { return nil }

func kitchen(in *inbox.Inbox) message.HandlerMiddleware { return in.Middleware("kitchen") }

// startProcess starts handlers of the topic orders. It returns when the middleware wraps each one.
func startProcess(t *testing.T, b *bundle, middleware func(*inbox.Inbox) message.HandlerMiddleware, names ...string) *process {
	t.Helper()
	in, err := inbox.New(b.db)
	if err != nil {
		t.Fatal(err)
	}
	in.SetStartPatience(0)
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, in: in, feeds: make(map[string]feed)}
	wrapped := make(chan struct{}, len(names))
	router.AddMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		wrapped <- struct{}{}
		return next
	}, middleware(in))
	for _, name := range names {
		p.feeds[name] = make(feed)
		router.AddHandler(name, "orders", p.feeds[name], "meals", p, p.handler(name))
	}
	ended := make(chan error, 1)
	go func() { ended <- router.Run(t.Context()) }()
	t.Cleanup(func() { await.Receive(t, "the router's end", ended) })
	for range names {
		await.Receive(t, "a handler's start", wrapped)
	}
	return p
}

func (p *process) handler(name string) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.calls = append(p.calls, name+":"+msg.UUID)
		if !p.returns {
			return nil, nil
		}
		out := message.NewMessage(msg.UUID+"-ready", []byte{0, 0xff})
		out.Metadata["key"] = "\xff"
		return []*message.Message{out}, nil
	}
}

func (p *process) Publish(_ string, msgs ...*message.Message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.broken {
		return errBoom
	}
	p.published = append(p.published, msgs...)
	return nil
}

func (*process) Close() error { return nil }

// send gives msg to a handler, and reports whether it was acknowledged.
func (p *process) send(name string, msg *message.Message) bool {
	p.feeds[name] <- msg
	select {
	case <-msg.Acked():
		return true
	case <-msg.Nacked():
		return false
	}
}

// give delivers each "handler:id", and checks that exactly those without a leading "-" are handled.
func (p *process) give(deliveries string) {
	p.t.Helper()
	var want []string
	p.calls = nil
	for d := range strings.FieldsSeq(deliveries) {
		d, skipped := strings.CutPrefix(d, "-")
		name, id, _ := strings.Cut(d, ":")
		if !p.send(name, message.NewMessage(id, nil)) {
			p.t.Fatalf("%s was not acknowledged", d)
		}
		if !skipped {
			want = append(want, d)
		}
	}
	if !slices.Equal(p.calls, want) {
		p.t.Errorf("handled %v, want %v", p.calls, want)
	}
}

// asReleased stores ids as old tables have them: under the named group, whatever the handler's name.
func asReleased(in *inbox.Inbox) message.HandlerMiddleware { return in.MiddlewareAs("", "kitchen") }

func TestEachHandlerOfATopicGetsEachMessageOnce(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		old := startProcess(t, b, asReleased, "cook", "bill")
		old.give("cook:0 bill:1")

		first := startProcess(t, b, kitchen, "cook", "bill")
		first.give("cook:2 bill:2 bill:3 -cook:2 -bill:2 -cook:0 -bill:0 -cook:1 -bill:1")
		wantStats(t, first.in, inbox.Stats{Handled: 3, Duplicates: 6})
		old.give("-cook:2")

		replica := startProcess(t, b, kitchen, "cook", "bill")
		replica.give("-bill:3 cook:3 -cook:2")
		startProcess(t, b, kitchen, "bill").give("-bill:3 bill:4") // it keeps its ids without cook
		replica.give("cook:4")

		if n := one[int](t, b.db, `SELECT count(*) FROM seambus_inbox WHERE grp = 'kitchen-bill-6f5f79'`); n != 5 {
			t.Errorf("the second handler has %d ids, want 5", n)
		}
	})
}

func TestReplicasThatStartTogetherAgreeOnTheGroups(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		names := []string{"cook", "bill", "mail"}
		replicas := []*process{startProcess(t, b, kitchen, names...), startProcess(t, b, kitchen, names...)}
		var wg sync.WaitGroup
		for _, p := range replicas {
			for _, name := range names {
				wg.Go(func() {
					if !await.Until(func() bool { return p.send(name, message.NewMessage("1", nil)) }) {
						t.Errorf("%s never acknowledges", name)
					}
				})
			}
		}
		wg.Wait()
		calls := slices.Sorted(slices.Values(append(replicas[0].calls, replicas[1].calls...)))
		if !slices.Equal(calls, []string{"bill:1", "cook:1", "mail:1"}) {
			t.Errorf("handled %v, want each handler once", calls)
		}
	})
}

func TestRenamedHandlerKeepsItsIDsAndAnAddedOneGetsAll(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	before := startProcess(t, b, kitchen, "cook")
	before.give("cook:1")
	startProcess(t, b, kitchen, "prepare").give("-prepare:1 prepare:2")
	before.give("-cook:2")
	startProcess(t, b, kitchen, "prepare", "bill").give("bill:1 bill:2 -prepare:2")

	asBill := func(in *inbox.Inbox) message.HandlerMiddleware {
		return in.MiddlewareAs("orders", "kitchen-bill-6f5f79")
	}
	startProcess(t, b, asBill, "invoice", "spare").give("-invoice:1 invoice:3")
}

func TestHandlersWithDeliveriesAreKnownByTheirGroups(t *testing.T) {
	t.Parallel()
	p := startProcess(t, newBundle(t, 1), kitchen, "a", "b", "c")
	for _, d := range [][2]string{{"a", "kitchen"}, {"b", "kitchen"}, {"c", "billing"}} {
		msg := message.NewMessage("1", nil)
		msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: d[1]}))
		p.send(d[0], msg)
	}
	if !slices.Equal(p.calls, []string{"a:1", "c:1"}) {
		t.Errorf("handled %v, want one handler of each group", p.calls)
	}
}

func TestEachHandlerHasItsOwnVersions(t *testing.T) {
	t.Parallel()
	p := startProcess(t, newBundle(t, 1), kitchen, "cook", "bill")
	send := func(name string, version uint64) {
		env := versioned(fmt.Sprint(version), "k", version)
		p.send(name, env.Message())
	}
	send("cook", 3)
	send("bill", 2)
	send("bill", 1)
	if !slices.Equal(p.calls, []string{"cook:3", "bill:2"}) {
		t.Errorf("handled %v", p.calls)
	}
	wantStats(t, p.in, inbox.Stats{Handled: 2, Stale: 1})
}

func TestSecondHandlerIsRefusedWithoutRightsToTheTable(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		if d.Name == dialect.SQLite {
			t.Skip("SQLite has no rights")
		}
		d.Migrated(t, dialect.SetInbox)
		grants := []string{"SELECT, UPDATE ON seambus_migrations"}
		for table := range strings.FieldsSeq("inbox versions attempts parked held pauses") {
			grants = append(grants, "SELECT, INSERT, UPDATE, DELETE ON seambus_"+table)
		}
		p := startProcess(t, &bundle{db: d.Limited(t, grants...).Open(t)}, kitchen, "cook", "bill")
		p.give("cook:1 -cook:1")
		if p.send("bill", message.NewMessage("1", nil)) {
			t.Error("the second handler has acknowledged a message")
		}
		if p.send("cook", message.NewMessage("2", nil)) {
			t.Error("the first handler has stored an id that the second one will take for its own")
		}
	})
}

func TestReturnedMessagesSurviveAFailedPublishAndARestart(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		first := startProcess(t, b, kitchen, "cook")
		first.returns, first.broken = true, true
		for range 2 {
			if first.send("cook", message.NewMessage("1", nil)) {
				t.Fatal("acknowledged, although nothing is published")
			}
		}
		second := startProcess(t, b, kitchen, "cook")
		second.give("-cook:1 -cook:1")
		if len(second.published) != 1 || len(first.calls) != 1 {
			t.Fatalf("%d messages after %d calls, want 1 and 1", len(second.published), len(first.calls))
		}
		if got := second.published[0]; got.UUID != "1-ready" || string(got.Payload) != "\x00\xff" || got.Metadata["key"] != "\xff" {
			t.Errorf("published %q, %q, %q", got.UUID, got.Payload, got.Metadata)
		}
		await.That(t, "the published message is deleted", func() bool {
			return one[int](t, b.db, `SELECT count(returned) FROM seambus_inbox`) == 0
		})
	})
}

func TestReplayedEventMayNotReturnMessages(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	var failure error
	p := startProcess(t, b, func(in *inbox.Inbox) message.HandlerMiddleware {
		return func(next message.HandlerFunc) message.HandlerFunc {
			handle := kitchen(in)(next)
			return func(msg *message.Message) (out []*message.Message, _ error) {
				out, failure = handle(msg)
				return out, failure
			}
		}
	}, "replay")
	p.returns = true
	msg := replayed(t, b, "kitchen", "1")
	if p.send("replay", msg) || !strings.Contains(fmt.Sprint(errors.Unwrap(failure)), "outbox") || b.ids(t) != 0 {
		t.Errorf("error %v and %d ids, want a refusal before the commit", failure, b.ids(t))
	}
}

// A dead letter is parked under the handler's name, and a repaired event under the handler's group.
func TestReplayUsesTheIDsOfItsHandler(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	p := startProcess(t, b, kitchen, "cook", "bill", "replay")
	p.give("cook:0 cook:1 bill:2")
	for i, group := range []string{"bill", "kitchen-bill-6f5f79"} {
		if err := topicnames.Check("group", group); err != nil {
			t.Fatal(err)
		}
		p.calls = nil
		id := fmt.Sprint(i)
		if !p.send("replay", replayed(t, b, group, id)) || len(p.calls) != 1 {
			t.Errorf("the replay of %s has handled %v, want the event", group, p.calls)
		}
		p.give("-bill:" + id)
	}
}

// replayed parks an event, and returns it as a replay delivers it.
func replayed(t *testing.T, b *bundle, group, id string) *message.Message {
	t.Helper()
	msg := message.NewMessage(id, nil)
	if err := b.in.Put(t.Context(), &event.DeadLetter{Message: msg.Copy(), ID: id, Topic: "orders", Group: group}); err != nil {
		t.Fatal(err)
	}
	mustExec(t, b.db, `UPDATE seambus_parked SET state = 'ready'`)
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: group}))
	consume.Of(msg).Parked = consume.Parked{ID: id, Sequence: one[int64](t, b.db, `SELECT max(seq) FROM seambus_parked`)}
	return msg
}
