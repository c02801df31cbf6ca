package nats_test

import (
	"fmt"

	"github.com/seambus/seambus/transport/nats"
)

// Configure the transport in code. Check validates the settings without connecting; call Open to
// connect.
func ExampleDefaults() {
	settings := nats.Defaults("localhost:4222")
	settings.Create = &nats.StreamSettings{Partitions: 8}
	if err := settings.Check(); err != nil {
		panic(err)
	}
	fmt.Println(settings.Locate("orders", "billing"))
	// Output: stream seambus_orders, key orders.billing in bucket seambus_groups
}
