package fakeaws

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/aws/smithy-go"
)

// Region is the region in the ARNs of all queues and topics.
const Region = "eu-central-1"

const account = "000000000000"

// These limits are from AWS's documentation.
const (
	dedupWindow      = 5 * time.Minute
	maxVisible       = 12 * time.Hour
	maxTotal         = 1 << 20
	maxEntries       = 10
	maxAttribute     = 10
	maxAttributeName = 256
	maxName          = 80
	maxToken         = 128
	maxLongPoll      = 20
	maxInFlight      = 120_000
	lookAhead        = 120_000
	perSecond        = 300
	perTopic         = 3000 // messages a second
)

// failureRate says that a seeded broker fails one of this many entries, and misses the messages in
// one of this many long polls.
const failureRate = 50

// Broker is both services. The zero value is not usable; see [New].
type Broker struct {
	choose   chooser
	reserved time.Duration // how long the name of a deleted queue cannot be used

	mu     sync.Mutex
	queues map[string]*queue
	gone   map[string]*queue // deleted queues
	topics map[string]*topic // by ARN
	calls  map[string]int
	serial int
	faults Faults
}

// Faults are injected into calls. The functions are called before every call and must be safe for
// concurrent use. A nil function injects nothing.
type Faults struct {
	// Latency delays every call. A long poll waits in addition.
	Latency time.Duration
	// Unknown is the time for which calls do not find a new queue. AWS documents up to a second.
	Unknown time.Duration
	// Call returns the error of a whole call; op is the name of the SDK's method. With a
	// [LostAnswerError] the call takes effect, but the caller gets the error.
	Call func(op string) error
	// Entry returns the error code of one entry of a batch, or nothing. group is the message's
	// group, and body its UUID or body.
	Entry func(op, group, body string) (code string)
}

// New returns a broker without queues that takes the plain choices. It is never late, and no valid
// call fails.
func New() *Broker {
	return &Broker{
		reserved: time.Minute, queues: make(map[string]*queue), gone: make(map[string]*queue), topics: make(map[string]*topic), calls: make(map[string]int),
	}
}

// NewSeeded returns a broker without queues that chooses by a seed wherever AWS may choose. late
// stands for each "up to 60 seconds" of AWS's documentation: pass a minute, or less in a test that
// runs in real time. The choices also depend on the order of the calls.
func NewSeeded(seed uint64, late time.Duration) *Broker {
	b := New()
	b.choose, b.reserved = chooser{rand.New(rand.NewPCG(seed, 0)), late}, late
	return b
}

// Inject replaces the faults.
func (b *Broker) Inject(f Faults) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = f
}

// Calls returns how often each operation was called.
func (b *Broker) Calls() map[string]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.calls)
}

// Error returns an error as the SDK does, with AWS's code.
func Error(code, format string, args ...any) error {
	return &smithy.GenericAPIError{Code: code, Message: fmt.Sprintf(format, args...), Fault: smithy.FaultClient}
}

// LostAnswerError is the error of a call that took effect and whose answer was lost.
type LostAnswerError struct{ error }

// LostAnswer returns a [LostAnswerError].
func LostAnswer() error { return LostAnswerError{Error("RequestTimeout", "the answer was lost")} }

// begin counts a call, waits for its latency and returns its fault. With before, the call must fail
// without an effect. With after, it must take effect and then fail.
func (b *Broker) begin(ctx context.Context, op string) (before, after error) {
	b.mu.Lock()
	b.calls[op]++
	f := b.faults
	b.mu.Unlock()
	if f.Latency > 0 {
		select {
		case <-time.After(f.Latency):
		case <-ctx.Done():
			return ctx.Err(), nil
		}
	}
	if err := ctx.Err(); err != nil {
		return err, nil
	}
	if f.Call == nil {
		return nil, nil
	}
	err := f.Call(op)
	if late, ok := err.(LostAnswerError); ok { //nolint:errorlint // it is never wrapped
		return nil, late
	}
	return err, nil
}

// call counts a call, waits for its latency and runs fn under the lock, unless a fault prevents it.
func call[Out any](ctx context.Context, b *Broker, op string, fn func() (*Out, error)) (*Out, error) {
	before, after := b.begin(ctx, op)
	if before != nil {
		return nil, before
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	out, err := fn()
	if err != nil {
		return nil, err
	}
	return out, after
}

func (b *Broker) next() string {
	b.serial++
	return fmt.Sprintf("%020d", b.serial)
}
