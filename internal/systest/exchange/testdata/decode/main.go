// Command decode is a program for earlier releases. Its argument is a list of envelopes in JSON. It
// prints the event that a handler would get for each, or the class of the error.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/seambus/seambus/event"
)

type orderPlaced struct {
	OrderID string `json:"orderId"`
}

func (orderPlaced) EventType() string      { return "order.placed" }
func (e orderPlaced) PartitionKey() string { return e.OrderID }

func main() {
	var all []*event.Envelope
	if err := json.Unmarshal([]byte(os.Args[1]), &all); err != nil {
		log.Fatal(err)
	}
	for _, env := range all {
		if e, err := event.NewTopic("orders", orderPlaced{}).Decode(env); err != nil {
			fmt.Println(event.Class(err))
		} else {
			fmt.Println(e)
		}
	}
}
