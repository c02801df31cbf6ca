package watermillsqs_test

import (
	"fmt"

	"github.com/seambus/seambus/transport/watermillsqs"
)

// Map a topic to the queue that an existing Watermill service uses. In a config file, this is the
// topics setting of the watermill-sqs block.
func ExampleDriver() {
	settings := watermillsqs.Driver().(*watermillsqs.Settings)
	settings.Topics = map[string]string{"orders": "shop-orders.fifo"}
	if err := settings.Check(); err != nil {
		panic(err)
	}
	fmt.Println(settings.Locate("orders", "billing"))
	fmt.Println(settings.Locate("payments", "billing"))
	// Output:
	// queue shop-orders.fifo
	// queue payments.fifo
}
