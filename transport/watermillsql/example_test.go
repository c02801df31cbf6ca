package watermillsql_test

import (
	"fmt"

	"github.com/seambus/seambus/transport/watermillsql"
)

// Map topics and groups to the names that existing Watermill services use. In a config file, these
// are the topics and groups settings of the watermill-sql block.
func ExampleDriver() {
	settings := watermillsql.Driver().(*watermillsql.Settings)
	settings.Topics = map[string]string{"orders": "shop_orders"}
	settings.Groups = map[string]string{"billing": "billing_service"}
	if err := settings.Check(); err != nil {
		panic(err)
	}
	topics, groups := settings.Names()
	fmt.Println(topics["orders"], groups["*/billing"])
	// Output: shop_orders billing_service
}
