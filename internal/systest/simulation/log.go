package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// With the feature sql, the broker is the real transport sql, in the database of the outbox and the inbox.
// Each process has its own transport. With the feature swap, the topics move from there to memory.

// needMemory has the features that no plan with sql has. The first one imitates SQS. The second one needs a
// broker that is down while the database works, and the third one a lease for each message.
var needMemory = []string{"opaque-broker", "late-start", "cancelled-statements"}

// logSettings are those of all transports of a plan.
type logSettings struct {
	Partitions          int
	Lease, Commit, Poll time.Duration
}

// drawLog gives a plan the transport sql, and the faults that only it has.
func drawLog(d dice, offer func(name string, percent int)) {
	p := d.plan
	p.features = append(p.features, "sql")
	p.broker = memory.Kafka // partitions move when a member joins, and a new group gets past events
	usual := sqllog.Driver().(*sqllog.Settings)
	p.log = logSettings{
		Partitions: oneOf(d, 1, 2, 4, 4, usual.Partitions),
		Lease:      oneOf(d, 3*time.Second, 3*time.Second, 6*time.Second, usual.Lease),
		Commit:     oneOf(d, 20*time.Millisecond, 200*time.Millisecond, usual.CommitInterval),
		Poll:       oneOf(d, usual.Poll, 400*time.Millisecond, 400*time.Millisecond), // polls take most of the processor's time
	}
	drawCuts(d, offer)
	offer("hints-off", 30) // in every second process
}

func (s logSettings) options() []sqllog.Option {
	return []sqllog.Option{sqllog.WithPartitions(s.Partitions), sqllog.WithLease(s.Lease), sqllog.WithCommitInterval(s.Commit), sqllog.WithPoll(s.Poll)}
}

// sharedLog is the transport of operators and of the simulation itself. It has no members.
type sharedLog struct {
	*sqllog.Transport

	world *world
}

func (w *world) openSharedLog() sharedLog {
	t, err := sqllog.New(w.ctx, w.db, w.plan.log.options()...)
	w.must(err)
	return sharedLog{t, w}
}

// addGroup does nothing, because the log keeps its messages for a new group.
func (sharedLog) addGroup(context.Context, string, string) error { return nil }

func (l sharedLog) publish(topic string, msg *message.Message) error {
	return l.Publisher().Publish(topic, msg.Copy())
}

// Lag also counts the messages for a group that has yet to subscribe.
func (l sharedLog) Lag(ctx context.Context, topic, group string) (n int64, err error) {
	err = l.Peek(ctx, topic, group, func(*message.Message) { n++ })
	return n, err
}

func (l sharedLog) close() error { return l.Close() }

// loseLeases takes all partitions of a group from their members, as others do after the end of a lease. Each
// member goes on until it notices that.
func (l sharedLog) loseLeases(group string) {
	w := l.world
	w.disturbf("the members of %s lose their partitions", group)
	for _, text := range []string{
		`UPDATE seambus_log_positions SET owner = '', token = token + 1 WHERE token > 0 AND grp = '` + group + `'`,
		`UPDATE seambus_log_groups SET changes = changes + 1 WHERE grp = '` + group + `'`,
	} {
		if _, err := w.db.ExecContext(w.quiet, text); dialect.TroubleOf(err) != dialect.Deadlock && !w.conflict(err) {
			w.ok("take the partitions", err)
		}
	}
}

// logClient is a transport sql whose messages the history notes. It is also its own publisher.
type logClient struct {
	*sqllog.Transport

	p *process
}

func (c logClient) Publisher() message.Publisher { return logPublisher{c.Transport.Publisher(), c.p} }

func (c logClient) Capabilities() transport.Capabilities {
	return c.p.world.limitDelays(c.Transport.Capabilities())
}

func (c logClient) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	c.p.world.disturb(model.Disturbance{What: c.p.name + " joins, so partitions move", Move: true})
	return c.Transport.Subscriber(cfg)
}

type logPublisher struct {
	message.Publisher

	p *process
}

// Publish notes each message before it is written. A reader may get it before the answer arrives, and also
// if the answer is an error.
func (l logPublisher) Publish(topic string, msgs ...*message.Message) error {
	w := l.p.world
	if w.takeMessages(msgs); l.p.dead.Load() {
		return errDead
	}
	if w.topics[topic] == nil {
		return l.publishOthers(topic, msgs)
	}
	var kept []*message.Message
	var places []int // in msgs
	for i, msg := range msgs {
		if own := w.asProduced(msg); w.broker.accept(own) {
			own.SetContext(msg.Context()) // it has the relay's fence
			kept, places = append(kept, own), append(places, i)
		}
	}
	err := l.Publisher.Publish(topic, kept...)
	if partly, ok := errors.AsType[*transport.PublishError](err); ok {
		for i := range partly.Failures {
			partly.Failures[i].Index = places[partly.Failures[i].Index]
		}
	}
	if err == nil {
		w.broker.remember(kept...)
	}
	return err
}

// publishOthers publishes the messages of a saga or for a reader. The history has no Sends of them.
func (l logPublisher) publishOthers(topic string, msgs []*message.Message) error {
	w := l.p.world
	for _, msg := range msgs {
		if topic == ticks.Name() {
			w.noteTick(msg)
		}
	}
	err := l.Publisher.Publish(topic, msgs...)
	if err == nil && w.plan.has("late-copies") {
		return l.Publisher.Publish(topic, msgs...)
	}
	return err
}

// awaitBeginning waits until the processes of a service have subscribed. On the transport sql, a group that
// begins with new events does not get those from before, and a group that copies for watchers always begins so.
func (w *world) awaitBeginning(s service) {
	beginsWithNew := w.plan.has("begin-with-new") || slices.Contains(w.plan.copiers(), s.copier())
	if !w.plan.has("sql") || !beginsWithNew {
		return
	}
	began := await.Until(func() bool {
		return !slices.ContainsFunc(*w.members.Load(), func(p *process) bool { return p.service.Name == s.Name && !p.ready() })
	})
	if !began {
		w.ok("start "+s.Name, errors.New("a process has not become ready"))
	}
}

func (p *process) ready() bool {
	select {
	case <-p.bus.Ready():
		return true
	default:
		return false
	}
}
