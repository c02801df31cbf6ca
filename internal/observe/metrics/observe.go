package metrics

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// ErrAbsent is the error of a read function whose tables do not exist, if they need not exist. Then
// no metrics are shown.
var ErrAbsent = errors.New("there are no such tables")

// readable shows whether tables could be read, and returns false if there is nothing else to show.
func readable(show showFunc, up string, err error, labels ...attribute.KeyValue) bool {
	if !errors.Is(err, ErrAbsent) {
		show(up, one(err == nil), labels...)
	}
	return err == nil
}

// Unpublished counts the unpublished rows of an outbox. Oldest is the age of the oldest of them.
type Unpublished struct {
	Pending, Held, Failed int64
	Oldest                time.Duration
}

// ObserveOutbox reports the result of read as metrics of the outbox called name, until the
// registration ends. If read fails, only the metric seambus_outbox_reader_up is reported, because
// zeros would look healthy.
func ObserveOutbox(p metric.MeterProvider, name string, read func(context.Context) (Unpublished, error)) (metric.Registration, error) {
	label := attribute.String(LabelOutbox, name)
	return newMaker(p).observe(func(ctx context.Context, show showFunc) {
		s, err := read(ctx)
		if !readable(show, OutboxReaderUp, err, label) {
			return
		}
		show(OutboxOldest, s.Oldest.Seconds(), label)
		show(OutboxUnpublished, float64(s.Pending+s.Held), label)
		show(OutboxHeld, float64(s.Held), label)
		show(OutboxFailed, float64(s.Failed), label)
	}, OutboxOldest, OutboxUnpublished, OutboxHeld, OutboxFailed, OutboxReaderUp)
}

// Parked counts the parked events of one group.
type Parked struct {
	Dead                         map[string]int // by class
	Contract                     int            // dead letters with a contract break
	Held, Ready, HeldKeys, Stale int
	Oldest                       time.Duration
}

// NewParked returns the counts of one group. Dead letters whose class is not in classes count as
// [Other].
func NewParked(dead map[string]int, classes []string, contract string, held, ready, heldKeys, stale int, oldest time.Duration) Parked {
	p := Parked{Dead: make(map[string]int), Contract: dead[contract], Held: held, Ready: ready, HeldKeys: heldKeys, Stale: stale, Oldest: oldest}
	for class, n := range dead {
		if !slices.Contains(classes, class) {
			class = Other // written by another release or another program
		}
		p.Dead[class] += n
	}
	return p
}

// ObserveInbox reports the parked events of each group as metrics, until the registration ends. If
// read fails, only the metric seambus_inbox_reader_up is reported.
func ObserveInbox(p metric.MeterProvider, read func(context.Context) (map[string]Parked, error)) (metric.Registration, error) {
	return newMaker(p).observe(func(ctx context.Context, show showFunc) {
		groups, err := read(ctx)
		if !readable(show, InboxReaderUp, err) {
			return
		}
		for name, b := range groups {
			group := attribute.String(LabelGroup, name)
			for class, n := range b.Dead {
				show(InboxDeadLetters, float64(n), group, attribute.String(LabelClass, class))
			}
			show(InboxContractBreaks, float64(b.Contract), group)
			show(InboxOldest, b.Oldest.Seconds(), group)
			show(InboxHeldKeys, float64(b.HeldKeys), group)
			show(InboxHeldEvents, float64(b.Held), group)
			show(InboxReadyEvents, float64(b.Ready), group)
			show(InboxStaleEvents, float64(b.Stale), group)
		}
	}, InboxDeadLetters, InboxContractBreaks, InboxOldest, InboxHeldKeys, InboxHeldEvents, InboxReadyEvents, InboxStaleEvents, InboxReaderUp)
}

// GroupID names a group of a topic.
type GroupID struct{ Topic, Group string }

// ObserveLog shows how long each group of the transport sql has had no member.
func ObserveLog(p metric.MeterProvider, read func(context.Context) (map[GroupID]time.Duration, error)) (metric.Registration, error) {
	return newMaker(p).observe(func(ctx context.Context, show showFunc) {
		groups, err := read(ctx)
		if !readable(show, LogReaderUp, err) {
			return
		}
		for id, idle := range groups {
			show(LogIdle, idle.Seconds(), attribute.String(LabelTopic, id.Topic), attribute.String(LabelGroup, id.Group))
		}
	}, LogIdle, LogReaderUp)
}
