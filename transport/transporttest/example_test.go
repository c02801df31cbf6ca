package transporttest_test

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/transporttest"
)

// A harness for the memory transport. In a test, pass it to transporttest.Run.
func ExampleHarness() {
	harness := transporttest.Harness{
		Open: func(_ context.Context, first transport.Transport) (transport.Transport, error) {
			if first != nil {
				return first, nil // all connections of a case share one in-process broker
			}
			return memory.New(), nil
		},
		Declares: []transporttest.Feature{transporttest.Bytes, transporttest.Delay, transporttest.Settled},
		Bubble:   true,
	}

	broker, err := harness.Open(context.Background(), nil)
	if err != nil {
		panic(err)
	}
	defer broker.Close()
	fmt.Println(broker.Capabilities().Name, harness.Declares)
	// Output: memory [bytes delay settled]
}
