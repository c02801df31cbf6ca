package event_test

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
)

type basket struct {
	OrderID int                    `json:"orderId"`
	Coupon  *string                `json:"coupon"`
	Total   big.Int                `json:"total,omitzero"`
	Items   []basketItem           `json:"items,omitempty"`
	Gifts   map[string]*basketItem `json:"gifts,omitempty"`
}

type basketItem struct {
	Added time.Time `json:"added"`
}

func (basket) EventType() string    { return "basket" }
func (basket) PartitionKey() string { return "" }

var baskets = event.NewTopic("baskets", basket{}, shipped{})

func ExampleTopic_WithRequiredFields() {
	topic := event.NewTopic("orders", placed{}).WithRequiredFields()
	_, err := topic.Decode(&event.Envelope{Type: "order.placed", Data: []byte(`{"order_id": 1}`)})
	fmt.Println(event.Class(err))
	// Output: contract
}

func TestMissingRequiredFieldsAreAContractBreak(t *testing.T) {
	t.Parallel()
	const whole = `{"orderId":0,"coupon":null`
	for data, want := range map[string]string{
		whole + `,"items":null,"other":1e999}`:       "",
		"\ufeff" + `{"ORDERID":1,"coupon":""}`:       "",
		`{"order_id":1}`:                             "coupon, orderId",
		`{"orderId":null,"coupon":""}`:               "orderId",
		whole + `,"items":[{},{"added":null},null]}`: "items[], items[].added",
		whole + `,"gifts":{"secret":{},"b":null}}`:   "gifts{}.added",
	} {
		env := &event.Envelope{Type: "basket", Data: []byte(data)}
		_, err := baskets.WithRequiredFields().Decode(env)
		if errors.Is(err, event.ErrContract) != (want != "") || err != nil && !strings.Contains(err.Error(), ": "+want+": ") {
			t.Errorf("%s: got %v, want %q", data, err, want)
		}
		if _, err := baskets.Decode(env); err != nil {
			t.Errorf("%s without the check: %v", data, err)
		}
	}
}

func TestMediaTypesOfJSON(t *testing.T) {
	t.Parallel()
	for media, want := range map[string]bool{
		"text/json": true, "Application/Vnd.Shop+JSON; charset=utf-8": true, "application/cloudevents+json": false, "text/plain": false,
	} {
		e, err := baskets.Decode(&event.Envelope{Type: "basket", ContentType: media, Data: []byte(`{"orderId":7}`)})
		if (err == nil) != want || want && e.(basket).OrderID != 7 {
			t.Errorf("%s: %v, %v", media, e, err)
		}
	}
}

func TestOnlyEventsWithRequiredFieldsNeedData(t *testing.T) {
	t.Parallel()
	for _, data := range []string{"", "null"} {
		for wire, want := range map[string]bool{"order.shipped": true, "basket": false} {
			if _, err := baskets.Decode(&event.Envelope{Type: wire, Data: []byte(data)}); (err == nil) != want {
				t.Errorf("%s with %q: %v", wire, data, err)
			}
		}
	}
}

func FuzzRequiredFields(f *testing.F) {
	f.Add([]byte(`{"orderId":1,"coupon":"a","total":12,"items":[{"added":"2026-01-02T03:04:05Z"}],"gifts":{"a":null}}`))
	f.Add([]byte(`{"ORDERID":null,"items":[null,{}]}`))
	strict := baskets.WithRequiredFields()
	f.Fuzz(func(t *testing.T, data []byte) {
		e, err := strict.Decode(&event.Envelope{Type: "basket", Data: data})
		if err != nil {
			if !errors.Is(err, event.ErrContract) {
				t.Fatal(err)
			}
			return
		}
		if env, err := strict.Encode(t.Context(), e); err == nil {
			if _, err := strict.Decode(env); err != nil {
				t.Fatalf("%s: %v", env.Data, err)
			}
		}
	})
}
