package broker

import (
	"cmp"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// This file combines the answers of two brokers.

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
