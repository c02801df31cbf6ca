package contract_test

import (
	"fmt"
	"log"

	"github.com/seambus/seambus/contract"
	"github.com/seambus/seambus/event"
)

// InvoiceV1 is the event that is deployed.
type InvoiceV1 struct {
	ID    string `json:"id"`
	Total int    `json:"total"`
}

func (InvoiceV1) EventType() string      { return "invoice.written" }
func (e InvoiceV1) PartitionKey() string { return e.ID }

// InvoiceV2 is the same event after a change: its total is now a text.
type InvoiceV2 struct {
	ID    string `json:"id"`
	Total string `json:"total"`
}

func (InvoiceV2) EventType() string      { return "invoice.written" }
func (e InvoiceV2) PartitionKey() string { return e.ID }

func ExampleCompare() {
	before, err := contract.Of(event.NewTopic("invoices", InvoiceV1{})) // or contract.Read, for a stored file
	if err != nil {
		log.Fatal(err)
	}
	after, err := contract.Of(event.NewTopic("invoices", InvoiceV2{}))
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range contract.Compare(before, after) {
		fmt.Printf("%s, field %s: %s\n", change.Type, change.Field, change.Text)
		fmt.Println("breaks:", change.Breaks())
	}
	// Output:
	// invoice.written, field total: type changed from integer to string
	// breaks: true
}
