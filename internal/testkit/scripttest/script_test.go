package scripttest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/scripttest"
	"github.com/seambus/seambus/middleware"
)

// If the first event of a key fails twice, the attempts of the key are 1, 2 and 3 of this event,
// and then 1 of each later event.
func TestScriptHasTheKeyWhoseFirstEventFailsTwice(t *testing.T) {
	t.Parallel()
	want := "key k\n  k1 attempt 1: fail\n  k1 attempt 2: fail\n  k1 attempt 3: ok\n  k2 attempt 1: ok\n  k3 attempt 1: ok\n"
	if !strings.Contains(scripttest.Trace(), want) {
		t.Errorf("the trace lacks\n%s", want)
	}
}

// Each verdict of the script must be in the trace exactly once.
func TestTraceHasEveryResultOfTheScript(t *testing.T) {
	t.Parallel()
	trace := scripttest.Trace()
	keys := make(map[string]bool)
	for _, s := range scripttest.Steps() {
		keys[s.Key] = true
		for i, verdict := range s.Verdicts {
			if line := fmt.Sprintf("  %s attempt %d: %s\n", s.Event, i+1, verdict); strings.Count(trace, line) != 1 {
				t.Errorf("the trace has %q %d times", line, strings.Count(trace, line))
			}
		}
		given := s.Verdicts[len(s.Verdicts)-1]
		if dead := given != "ok" && given != "slow"; strings.Contains(trace, fmt.Sprintf("  %s of key %s:", s.Event, s.Key)) != dead {
			t.Errorf("%s ends with %q: dead letter is %t", s.Event, given, !dead)
		}
	}
	if len(keys) != 4 || strings.Contains(trace, "beyond the script") || strings.Contains(trace, "too soon") {
		t.Errorf("%d keys, or a trace of something gone wrong", len(keys))
	}
}

// The script can be used with any middleware and any transport. This example handles its events in
// a loop.
func ExampleSteps() {
	unit := time.Microsecond
	player := scripttest.NewPlayer(unit)
	retry, err := middleware.Retry(scripttest.Retry(unit))
	if err != nil {
		fmt.Println(err)
		return
	}
	chain := middleware.DeadLetter(player)(retry(middleware.Attempts(middleware.NewMemoryAttempts())(
		middleware.Recover()(func(msg *message.Message) ([]*message.Message, error) {
			return nil, player.Handle(msg.Context(), msg.UUID)
		}))))
	for _, step := range scripttest.Steps() {
		env := event.Envelope{ID: step.Event, Type: "script.step", PartitionKey: step.Key}
		msg := env.Message()
		msg.SetContext(context.Background())
		if _, err := chain(msg); err != nil {
			fmt.Println(step.Event, err)
		}
	}
	<-player.Finished()
	fmt.Println("the same trace as everywhere:", player.Trace() == scripttest.Trace())
	// Output: the same trace as everywhere: true
}
