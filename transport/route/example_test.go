package route_test

import (
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
)

// Send one topic to its own broker, and all others to the fallback.
func ExampleNew() {
	shop, analytics := memory.New(), memory.New()
	router, err := route.New(
		map[string]transport.Transport{"shop": shop, "analytics": analytics},
		"shop",
		map[string]route.Topic{"clicks": {Transport: "analytics"}},
	)
	if err != nil {
		panic(err)
	}
	defer router.Close()

	for _, topic := range []string{"orders", "payments", "clicks"} {
		if err := router.Publisher().Publish(topic, message.NewMessage(topic+"-1", nil)); err != nil {
			panic(err)
		}
	}
	fmt.Println("shop:", shop.Held())
	fmt.Println("analytics:", analytics.Held())
	// Output:
	// shop: 2
	// analytics: 1
}
