package spelling_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/safetext/spelling"
)

func TestIsMisspelling(t *testing.T) {
	t.Parallel()
	for want, pairs := range map[bool][]string{
		true: {
			"order orders", "ordres orders", "orderz orders", "Orders orders", "job jobs", "order_events order-events",
			"orderevents order-events", "order-v2 orders-v2", "Orders_V2 orders-v2",
		},
		false: {
			"orders-v2 orders", "orders-v2 orders-v1", "orders2 orders", "orders-eu orders-es", "orders-a orders-ab", "cart card",
			"jobs logs", "shard-1-12 shard-11-2", "order-event orders-events", "reorders orders", "_ orders",
		},
	} {
		for _, pair := range pairs {
			if a, b, _ := strings.Cut(pair, " "); spelling.IsMisspelling(a, b) != want || spelling.IsMisspelling(b, a) != want {
				t.Errorf("IsMisspelling(%q, %q) is not %v in both directions", a, b, want)
			}
		}
	}
}
