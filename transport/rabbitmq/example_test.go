package rabbitmq_test

import (
	"fmt"

	"github.com/seambus/seambus/transport/rabbitmq"
)

// Configure the transport in code, with an existing queue for one group. Check validates the
// settings without connecting; call Open to connect.
func ExampleDefaults() {
	settings := rabbitmq.Defaults("localhost:5672")
	settings.Prefix = "staging-"
	settings.Groups = map[string]string{"orders/billing": "Invoices"}
	if err := settings.Check(); err != nil {
		panic(err)
	}
	fmt.Println(settings.Locate("orders", "billing"))
	fmt.Println(settings.Locate("orders", "mail"))
	// Output:
	// queue Invoices
	// queue staging-orders_mail
}
