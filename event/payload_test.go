package event_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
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
	_, err := topic.Decode(&event.Envelope{Type: "order.placed", Data: []byte(`{}`)})
	fmt.Println(event.Class(err))
	// Output: contract
}

func TestMissingRequiredFieldsAreAContractBreak(t *testing.T) {
	t.Parallel()
	const whole = `{"orderId":0,"coupon":null`
	for data, want := range map[string]string{
		whole + `,"items":null,"other":1e999}`:       "",
		"\ufeff" + `{"ORDERID":1,"coupon":""}`:       "",
		`{}`:                                         "coupon, orderId",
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

func TestEventWithOtherNamesIsAContractBreak(t *testing.T) {
	t.Parallel()
	type (
		lines = with[[]orderLine]
		gifts = with[map[string]*orderLine]
	)
	for _, c := range []struct {
		of         event.Event
		data, want string
	}{
		{with[int]{}, `{"id":"a","amount":5}`, "fields X:"},
		{with[int]{}, "\ufeff" + `{"id":"a","amount":5}`, "fields X:"},
		{with[int]{}, `{"data":{"id":"a","x":5}}`, "fields ID, X:"},
		{with[time.Time]{}, `{"id":"a","at":"2026-03-01T00:00:00Z"}`, "fields X:"},
		{embedding{}, `{"org":"t"}`, "fields Tenant:"},
		{lines{}, `{"id":"a","x":[{"sku":"a","discount":1},{"sku":"b","rebate":5}]}`, "fields X[].Discount:"},
		{gifts{}, `{"id":"a","x":{"secret":{"sku":"a","secret":5},"b":null}}`, "fields X{}.Discount:"},
		{optional{}, `{"secret":{"id":"a"}}`, "only fields that event_test.optional does not know"},
		{embeddingPointer{}, `{"org":"t"}`, "only fields"},

		{with[int]{}, `{"id":"a","x":0,"added":1}`, ""},
		{with[int]{}, `{"id":"a","x":null,"added":1}`, ""},
		{with[int]{}, `{"Id":"a","X":0,"added":1e999}`, ""},
		{with[int]{}, `{"id":"a"}`, ""},
		{with[*int]{}, `{"id":"","added":1}`, ""},
		{with[[]int]{}, `{"id":"","added":1}`, ""},
		{with[amount]{}, `{"id":"a","x":{"minor":5}}`, ""},
		{lines{}, `{"id":"a","added":1,"x":[{"sku":"b"}]}`, ""},
		{optional{}, `{"id":null,"added":1}`, ""},
		{optional{}, `{}`, ""},
		{optional{}, ``, ""},
		{ofConsumer{}, `{"id":"a"}`, ""},
		{ownReceipt{}, `{"other":5}`, ""},
	} {
		got, text := verdictOf(event.NewTopic("t", c.of), c.of.EventType(), "", c.data)
		if (got == refused) != (c.want != "") || !strings.Contains(text, c.want) || strings.Contains(text, "secret") {
			t.Errorf("%T with %s is %s (%s), want %q", c.of, c.data, got, text, c.want)
		}
	}
	if got, text := verdictOf(event.NewTopic("t", with[int]{}).WithCodec(otherJSON{}), "e", "", `{"amount":5}`); got != handled {
		t.Errorf("with another codec the event is %s (%s)", got, text)
	}
}

func TestNumberInAnInterfaceKeepsItsDigits(t *testing.T) {
	t.Parallel()
	type holder struct {
		Any     any
		Lists   map[string][]any
		Structs map[string]struct{ V any }
		Pointer *[1]any
		Exact   json.Number
	}
	const large = json.Number("1234567890123456789")
	for text, want := range map[string]any{
		"41": 41.0, "0.0": 0.0, "-1.50": -1.5, "1e21": 1e21, "9007199254740992": float64(1 << 53),
		"0.30000000000000004": 0.30000000000000004, "0.10000000000000001": 0.1, "1.2500000000000000000": 1.25,
		"9007199254740993": nil, "-9007199254740993": nil, "1234567890123456800": nil, "18446744073709551615": nil,
		"0.1234567890123456789": nil, "99999999999999.99": nil,
	} {
		if want == nil {
			want = json.Number(text)
		}
		for beside, other := range map[string]any{"7": 7.0, string(large): large} {
			data := fmt.Sprintf(`{"any":{"n":%s,"other":%s},"lists":{"a":[%[1]s,null]},"structs":{"a":{"v":%[1]s}},"pointer":[%[1]s],"exact":1}`, text, beside)
			var got holder
			err := event.JSON{}.Unmarshal([]byte(data), &got)
			all := holder{map[string]any{"n": want, "other": other}, map[string][]any{"a": {want, nil}}, map[string]struct{ V any }{"a": {want}}, &[1]any{want}, "1"}
			if err != nil || !reflect.DeepEqual(got, all) {
				t.Errorf("%s gives %#v, %v; want a %T", data, got, err, want)
			}
		}
	}
	if err := (event.JSON{}).Unmarshal([]byte(large+" 1"), new(any)); err == nil {
		t.Error("text after a large number is accepted")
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
