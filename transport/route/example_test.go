package route_test

import (
	"context"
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

	for _, topic := range []string{"orders", "clicks"} {
		if err := router.Publisher().Publish(topic, message.NewMessage(topic+"-1", nil)); err != nil {
			panic(err)
		}
		onShop, _ := shop.Lag(context.Background(), topic, "billing")
		onAnalytics, _ := analytics.Lag(context.Background(), topic, "billing")
		fmt.Printf("%s: %d on shop, %d on analytics\n", topic, onShop, onAnalytics)
	}
	// Output:
	// orders: 1 on shop, 0 on analytics
	// clicks: 0 on shop, 1 on analytics
}
