package transporttest

import (
	"context"
	"slices"
)

// Check runs the case called name once.
func Check(ctx context.Context, h Harness, c testCase) error { return h.withDefaults().check(ctx, c) }

// OrderCases returns the cases about order.
func OrderCases() []testCase {
	return slices.DeleteFunc(Cases(), func(c testCase) bool { return !c.order })
}

// Validate returns the mistakes in a harness.
func Validate(h Harness) error { return h.withDefaults().validate() }

// PerPublisher returns how many messages each of the 16 publishers sends.
func PerPublisher() int { return perPublisher() }

// Features returns all capabilities that a harness may declare.
func Features() []Feature { return features() }

type Case = testCase

var Cases = internals{}.Cases
