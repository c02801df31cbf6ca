package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/latestart"
	"github.com/seambus/seambus/transport"
)

// TransportFor returns the transport that answers questions about a topic: capabilities, lag, and so on. That is
// t, unless t is a [Router] or a stand-in. Do not publish or subscribe with the result.
func TransportFor(t transport.Transport, topic string) transport.Transport {
	r, ok := t.(*Router)
	if !ok {
		return latestart.Real(t)
	}
	route := r.Route(topic)
	if route.From == "" {
		return latestart.Real(r.transports[route.Transport])
	}
	return pair{latestart.Real(r.transports[route.Transport]), latestart.Real(r.transports[route.From])}
}

// Changing reports whether t is the result of [TransportFor] for a topic that changes its transport.
func Changing(t transport.Transport) bool {
	_, ok := t.(pair)
	return ok
}

// pair is the new and the old transport of a topic.
type pair struct {
	transport.Transport
	old transport.Transport
}

func (p pair) Capabilities() transport.Capabilities {
	return common(p.old.Capabilities(), p.Transport.Capabilities())
}

// Peek shows the messages of both transports, so it may show an event twice.
func (p pair) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	for _, t := range []transport.Transport{p.old, p.Transport} {
		peeker, ok := t.(transport.Peeker)
		if !ok {
			return fmt.Errorf("the topic is changing its broker, and %s does not show which events wait: %w", t.Capabilities().Name, errors.ErrUnsupported)
		}
		if err := peeker.Peek(ctx, topic, group, see); err != nil {
			return err
		}
	}
	return nil
}

// Inspect returns the larger values, because the group must finish the copies on both transports.
func (p pair) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	states, err := InspectEach(ctx, p, topic, group)
	return Larger(states[0], states[1]), err
}

// InspectEach returns what each transport of a topic in t tells about a group, the old one first.
func InspectEach(ctx context.Context, t transport.Transport, topic, group string) ([]transport.GroupState, error) {
	t = TransportFor(t, topic)
	p, changing := t.(pair)
	if !changing {
		state, err := Inspect(ctx, t, topic, group)
		return []transport.GroupState{state}, err
	}
	onOld, errOld := Inspect(ctx, p.old, topic, group)
	onNew, errNew := Inspect(ctx, p.Transport, topic, group)
	return []transport.GroupState{onOld, onNew}, pairError(errOld, errNew)
}

// Larger returns the larger of each value of a group on two transports.
func Larger(a, b transport.GroupState) transport.GroupState {
	both := transport.GroupState{Lag: worse(a.Lag, b.Lag), Oldest: worse(a.Oldest, b.Oldest), Members: worse(a.Members, b.Members), Local: a.Local || b.Local}
	for _, one := range []transport.GroupState{a, b} {
		if one.Lag > 0 && one.Oldest < 0 { // its messages may be older than those of the other transport
			both.Oldest = one.Oldest
		}
	}
	readable := max(a.Oldest-a.InTransaction, b.Oldest-b.InTransaction)
	both.InTransaction = max(both.Oldest-readable, 0)
	return both
}

// worse returns the larger value. Zero on one transport does not hide that the other is unknown.
func worse[T ~int | ~int64](a, b T) T {
	if max(a, b) == 0 {
		return min(a, b)
	}
	return max(a, b)
}

func (p pair) Lag(ctx context.Context, topic, group string) (int64, error) {
	a, okA := p.old.(transport.Lagger)
	b, okB := p.Transport.(transport.Lagger)
	if !okA || !okB {
		return 0, fmt.Errorf("one of the topic's two transports does not report its lag: %w", errors.ErrUnsupported)
	}
	onOld, errA := a.Lag(ctx, topic, group)
	onNew, errB := b.Lag(ctx, topic, group)
	return max(onOld, onNew), pairError(errA, errB)
}

// PairError says that both transports of a topic have failed. Their errors may be of different kinds.
type PairError struct{ Old, New error }

func (e *PairError) Error() string { return errors.Join(e.Old, e.New).Error() }

// Unwrap returns both errors.
func (e *PairError) Unwrap() []error { return []error{e.Old, e.New} }

func pairError(ofOld, ofNew error) error {
	if ofOld == nil || ofNew == nil {
		return cmp.Or(ofOld, ofNew)
	}
	return &PairError{Old: ofOld, New: ofNew}
}

// Inspect returns what t can tell about a group. The rest is unknown.
func Inspect(ctx context.Context, t transport.Transport, topic, group string) (state transport.GroupState, err error) {
	state = transport.GroupState{Lag: -1, Oldest: -1, Members: -1}
	switch t := t.(type) {
	case transport.Inspector:
		return t.Inspect(ctx, topic, group)
	case transport.Lagger:
		state.Lag, err = t.Lag(ctx, topic, group)
		return state, err
	}
	return state, nil
}

// FindMissing returns what the topic's transport in t lacks; see [transport.Finder]. During a change of
// broker it asks the new one.
func FindMissing(ctx context.Context, t transport.Transport, topic, group string) (string, error) {
	t = TransportFor(t, topic)
	if p, ok := t.(pair); ok {
		t = p.Transport
	}
	if f, ok := t.(transport.Finder); ok {
		return f.FindMissing(ctx, topic, group)
	}
	return "", nil
}

// common returns what both transports support.
func common(a, b transport.Capabilities) transport.Capabilities {
	return transport.Capabilities{
		Name: a.Name + "+" + b.Name, Durable: a.Durable && b.Durable, InDatabase: a.InDatabase || b.InDatabase,
		MaxDelay: lower(a.MaxDelay, b.MaxDelay), LongDelay: lower(a.LongDelay, b.LongDelay),
		LongestRedelivery: max(a.LongestRedelivery, b.LongestRedelivery), Unordered: a.Unordered || b.Unordered,
		BlocksOtherKeys: a.BlocksOtherKeys || b.BlocksOtherKeys, PlainPubSub: a.PlainPubSub || b.PlainPubSub,
		LagDelay: max(a.LagDelay, b.LagDelay), Groups: lower(a.Groups, b.Groups), Limits: commonLimits(a.Limits, b.Limits),
		OfGroup: func(topic, group string) transport.GroupCapabilities {
			x, y := a.Group(topic, group), b.Group(topic, group)
			return transport.GroupCapabilities{Unordered: x.Unordered || y.Unordered, IDHeader: cmp.Or(x.IDHeader, y.IDHeader)}
		},
	}
}

// commonLimits returns limits that a message keeps only if it keeps both. Brokers count sizes in
// different ways, so the size is that on the broker with the least room left.
func commonLimits(a, b transport.Limits) transport.Limits {
	l := transport.Limits{MessageBytes: lower(a.MessageBytes, b.MessageBytes), Headers: lower(a.Headers, b.Headers), KeyBytes: lower(a.KeyBytes, b.KeyBytes)}
	l.Size = func(msg *message.Message) (size int) {
		for _, one := range []transport.Limits{a, b} {
			if one.MessageBytes > 0 {
				size = max(size, one.Bytes(msg)-(one.MessageBytes-l.MessageBytes))
			}
		}
		return size
	}
	return l
}

// lower returns the lower limit. Zero means no limit.
func lower[T ~int | ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// each calls fn for all elements at the same time.
func each[T any](all []T, fn func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, one := range all {
		wg.Go(func() { errs[i] = fn(one) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
