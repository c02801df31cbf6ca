package withbrokers_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/ops/contract"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

func TestAsyncAPIHasTheNamesOnTheBroker(t *testing.T) {
	t.Parallel()
	for url, names := range map[string][]string{
		"kafka://127.0.0.1:9092?prefix=shop.":             {`"address": "shop.orders"`, `"address": "shop.bills"`, `"shop.billing"`},
		"sqs://eu-west-1?prefix=shop-&fanout=sns":         {`"address": "shop-orders.fifo"`, `"address": "shop-bills.fifo"`, `"shop-orders_billing.fifo"`},
		"sqs://eu-west-1?prefix=shop-&sole_group=billing": {`"address": "shop-orders_billing.fifo"`, `"address": "shop-bills_billing.fifo"`},
	} {
		c, err := config.Parse("f", []byte("version: 1\nsubscriptions: {orders/billing: {}}\ntransport: "+url), config.WithDrivers(kafka.Driver, sqs.Driver))
		if err != nil {
			t.Fatal(err)
		}
		parts, err := c.Describe()
		if err != nil {
			t.Fatal(err)
		}
		doc, err := contract.AsyncAPI(contract.Service{Wiring: parts, Contracts: map[string]*contract.Contract{"orders": {}, "bills": {}}})
		for _, name := range names {
			if !strings.Contains(string(doc), name) {
				t.Errorf("%s: no %s in %s (%v)", url, name, doc, err)
			}
		}
	}
}
