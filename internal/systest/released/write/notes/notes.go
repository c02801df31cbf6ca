// Package notes has the topics and the saga that the writer shares with the tests in
// internal/systest/released. Do not change them: the tests use them with the data of earlier releases.
package notes

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/saga"
)

// Secret is the text of encrypted and erased events. No table may contain it.
const Secret = "confidentialwords"

// Forever is a retention that keeps the recorded rows, however old they are.
const Forever = 50 * 365 * 24 * time.Hour

// Future is a time that never comes, and Past is one that has passed on every clock.
var (
	Future = time.Date(2999, 1, 2, 3, 4, 5, 0, time.UTC)
	Past   = time.Date(1999, 1, 2, 3, 4, 5, 0, time.UTC)
)

// Note is an event without a version, so an inbox cannot hide a wrong order.
type Note struct {
	Key  string `json:"key"`
	N    int    `json:"n"`
	Text string `json:"text,omitempty"`
}

func (Note) EventType() string      { return "note" }
func (n Note) PartitionKey() string { return n.Key }
func (n Note) EventID() string      { return fmt.Sprintf("%s-%d", n.Key, n.N) }

// Revision is a note whose number is its version.
type Revision Note

func (Revision) EventType() string          { return "revision" }
func (r Revision) PartitionKey() string     { return r.Key }
func (r Revision) EventID() string          { return Note(r).EventID() }
func (r Revision) AggregateVersion() uint64 { return uint64(r.N) }

// The topics. Encrypted and Payments have the key "2026-01".
var (
	Plain     = event.NewTopic("plain", Note{}, Revision{})
	Encrypted = event.NewTopic("encrypted", Note{}, Revision{}).WithEncryption(keys{})
	Carts     = event.NewTopic("carts", Note{})
	Payments  = event.NewTopic("payments", Note{}).WithEncryption(keys{})
)

type keys struct{}

func (keys) Current(context.Context) (string, error) { return "2026-01", nil }

func (keys) Key(_ context.Context, name string) ([]byte, error) {
	if name != "2026-01" {
		return nil, fmt.Errorf("unknown key %q", name)
	}
	return bytes.Repeat([]byte("0123"), 8), nil
}

// Order is the state of [Checkout].
type Order struct {
	// Steps names the steps that have run.
	Steps []string `json:"steps"`
}

// Checkout starts with a note on [Carts], and ends with one on [Payments] or at its deadline. The
// deadline of the instance "overdue" is [Past]; all others are [Future].
var Checkout = saga.Saga[Order]{Name: "checkout", Retention: Forever, Steps: []saga.Step[Order]{
	saga.Start(Carts, Note.PartitionKey, func(_ context.Context, o *saga.Instance[Order], _ Note) error {
		o.State.Steps = append(o.State.Steps, "start")
		deadline := Future
		if o.ID() == "overdue" {
			deadline = Past
		}
		o.SetDeadline("payment", deadline)
		return nil
	}),
	saga.On(Payments, Note.PartitionKey, func(_ context.Context, o *saga.Instance[Order], n Note) error {
		if n.Text != Secret {
			return fmt.Errorf("the text is %q", n.Text)
		}
		return finish(o, "payment")
	}),
	saga.OnDeadline("payment", func(_ context.Context, o *saga.Instance[Order]) error {
		return finish(o, "deadline")
	}),
	saga.AfterEnd(Payments, func(_ context.Context, o *saga.Instance[Order], _ Note) error {
		return finish(o, "refund")
	}),
}}

func finish(o *saga.Instance[Order], step string) error {
	o.State.Steps = append(o.State.Steps, step)
	o.Finish()
	return nil
}
