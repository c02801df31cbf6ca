// Package outboxlink lets the bus and the test kit pass arguments to an outbox that users cannot pass.
// An outbox embeds a [Port], which has no exported field or method, so the public API does not grow.
package outboxlink

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/events/topickeys"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/swap"
)

// Link has the private parts of one outbox. outbox.New fills it in.
type Link struct {
	// Log is the logger of the outbox. A bus lends it its own.
	Log *sharedlog.Logger
	// Run is Outbox.Run for a bus. While hold returns an error for a topic, its rows wait. The bus wakes
	// the relay when that has ended.
	Run func(ctx context.Context, hold func(topic string) error) error
	// WatchDatabase and CheckDatabase do for a bus without the relay what a relay's statements do: they notice
	// a database that refuses the outbox. WatchDatabase returns when ctx ends, or earlier.
	WatchDatabase func(ctx context.Context)
	CheckDatabase func(ctx context.Context) (lost bool, err error)
	// Wake wakes the relay of this process.
	Wake func()
	// Began and Ended report a transaction, so that its commit wakes only the relays of its events. tx is
	// what Record gets. A batch needs only Ended.
	Began func(tx any)
	Ended func(tx any, committed bool)
	// FlushHints waits for a moment until the relays of other processes know of the last commits.
	FlushHints func(ctx context.Context)
	// TrackUnpublished returns a function that counts the committed, unpublished events among those
	// that this process has recorded so far. Scheduled events do not count.
	TrackUnpublished func() (count func(context.Context) (int, error))
	// CheckSchedules returns the errors with which a run of the schedules would end at once.
	CheckSchedules func(ctx context.Context) error
	// RecordDue looks at each schedule once, as if the database's clock were ahead, and then returns.
	RecordDue func(ctx context.Context, ahead time.Duration) error
	// Schedules returns the schedules that are on. It leaves out wrong ones, which their run reports.
	Schedules func() []Schedule
	// Plans says where the relays publish each topic that has a named transport.
	Plans swap.ReadPlans
	// RefuseSecondTx must be called before a transaction begins for the caller of an InTx.
	RefuseSecondTx func(ctx context.Context) error
	// Keys contains the encryption keys of outbox.WithEncryption.
	Keys topickeys.TopicKeys
}

// Schedule has what the ids of a schedule's events come from, apart from the due time.
type Schedule struct {
	Source, Name, Topic, Type, Key string
	// Content is not part of the ids. It is the encoded event of a due time that is the same for all schedules.
	Content string
}

// TwinRemedy is the remedy for equal schedules on two outboxes.
const TwinRemedy = "if their events differ, give each outbox's schedule its own name, or its events their own key"

// Port hides a [Link] in the type that embeds it.
type Port struct{ hidden *Link }

// NewPort returns the port for l.
func NewPort(l *Link) Port { return Port{l} }

func (p Port) link() *Link { return p.hidden }

// Of returns the link of an *outbox.Outbox.
func Of(outbox interface{ link() *Link }) *Link { return outbox.link() }
