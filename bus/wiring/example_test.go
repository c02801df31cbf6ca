package wiring_test

import (
	"fmt"

	"github.com/seambus/seambus/bus/wiring"
)

func ExampleBus_String() {
	// In a service, Bus.Describe returns this value.
	description := wiring.Bus{
		Service:   "shop",
		Transport: "kafka",
		Outboxes:  []wiring.Outbox{{Name: "default", Tables: []string{"seambus_outbox"}, Relayed: true}},
	}
	fmt.Print(description.String())
	// Output:
	// service shop
	// transport kafka
	// outbox default, relayed here
	//   tables seambus_outbox
}
