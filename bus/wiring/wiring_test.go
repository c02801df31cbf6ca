package wiring_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus/wiring"
)

func shop() wiring.Bus {
	return wiring.Bus{
		Service: "shop", Transport: "kafka",
		Outboxes: []wiring.Outbox{{Name: "default", Tables: []string{"seambus_outbox"}, Relayed: true}},
		Subscriptions: []wiring.Subscription{{
			Topic: "orders", Group: "billing", Handled: []string{"order.placed"}, Ignored: []string{"order.delivered"},
			Middleware: []string{"recover", "retry", "timeout"}, Concurrency: 64, Timeout: "30s", Attempts: 10, LongestDelay: "2m8s",
			DeadLetters: "topic orders_billing_dead", OnDead: "pass",
		}},
	}
}

func ExampleBus() {
	fmt.Print(shop())
	// Output:
	// service shop
	// transport kafka
	// outbox default, relayed here
	//   tables seambus_outbox
	// subscription orders/billing
	//   handles order.placed, ignores order.delivered
	//   middleware recover > retry > timeout
	//   runs 64 at once, 30s each, 10 attempts, up to 2m8s apart
	//   dead letters go to topic orders_billing_dead, later events of the key are handled
}

func ExampleBus_Mermaid() {
	fmt.Print(shop().Mermaid())
	// Output:
	// flowchart LR
	//   broker{{"kafka"}}
	//   o1[("outbox default")]
	//   o1 -- relay --> broker
	//   t1[["topic orders"]]
	//   broker --> t1
	//   s1["group billing<br>order.placed"]
	//   t1 --> s1
	//   s1 -. dead-letters .-> d1["topic orders_billing_dead"]
}

// Special characters in the names of topics and groups are escaped in labels.
func TestMermaidEscapesNames(t *testing.T) {
	t.Parallel()
	b := shop()
	b.Outboxes[0].Name = "x\"]\nclick broker href <script> #quot;"
	if got := b.Mermaid(); strings.Contains(got, "<script>") || strings.Contains(got, "\nclick") || strings.Contains(got, `x"]`) {
		t.Error(got)
	}
}
