package event_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
)

type priceV0 struct {
	Euros int `json:"euros"`
}

func (priceV0) EventType() string    { return "price.changed" }
func (priceV0) PartitionKey() string { return "" }

type priceV1 struct {
	Cents int `json:"cents"`
}

func (priceV1) EventType() string     { return "price.changed" }
func (priceV1) PartitionKey() string  { return "" }
func (priceV1) SchemaVersion() string { return "1" }

type price struct {
	Cents    int    `json:"cents"`
	Currency string `json:"currency"`
}

func (price) EventType() string     { return "price.changed" }
func (price) PartitionKey() string  { return "" }
func (price) SchemaVersion() string { return "2" }

func (p price) Validate() error {
	if p.Cents < 0 {
		return errors.New("cents is negative")
	}
	return nil
}

var (
	toCents    = event.Upgrade(func(old priceV0) priceV1 { return priceV1{Cents: 100 * old.Euros} })
	toCurrency = event.Upgrade(func(old priceV1) price { return price{Cents: old.Cents, Currency: "EUR"} })
)

func TestHandlersSeeTheCurrentTypeOnly(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("prices", price{}).WithUpgrades(toCurrency, toCents)
	for _, tc := range []struct {
		version, data string
		want          price
	}{
		{"", `{"euros":3}`, price{300, "EUR"}},
		{"1", `{"cents":250}`, price{250, "EUR"}},
		{"2", `{"cents":7,"currency":"CHF"}`, price{7, "CHF"}},
	} {
		got, err := topic.Decode(&event.Envelope{ID: "1", Type: "price.changed", SchemaVersion: tc.version, Data: []byte(tc.data)})
		if err != nil {
			t.Errorf("version %q: %v", tc.version, err)
			continue
		}
		if got != event.Event(tc.want) {
			t.Errorf("version %q: got %+v, want %+v", tc.version, got, tc.want)
		}
	}
	for name, env := range map[string]*event.Envelope{
		"a version of the future":    {ID: "1", Type: "price.changed", SchemaVersion: "3", Data: []byte(`{}`)},
		"an upgrade to invalid data": {ID: "1", Type: "price.changed", SchemaVersion: "1", Data: []byte(`{"cents":-1}`)},
	} {
		if _, err := topic.Decode(env); !errors.Is(err, event.ErrContract) {
			t.Errorf("%s: %v, want a contract break", name, err)
		}
	}
}

func TestIncompleteUpgradesAreRefused(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("prices", price{})
	for name, tc := range map[string]struct {
		steps []event.UpgradeStep
		want  string
	}{
		"a missing step":        {[]event.UpgradeStep{toCents}, "no upgrade leads from event_test.priceV0 to event_test.price: add one from event_test.priceV1"},
		"two for one version":   {[]event.UpgradeStep{toCents, toCurrency, toCents}, "two upgrades"},
		"from the current type": {[]event.UpgradeStep{event.Upgrade(func(p price) price { return p })}, "schema version \"2\" of the current"},
		"no function":           {[]event.UpgradeStep{event.Upgrade[priceV0, price](nil)}, "want a function"},
		"a cycle": {[]event.UpgradeStep{
			toCents, event.Upgrade(func(priceV1) priceV0 { return priceV0{} }),
		}, "cycle"},
	} {
		if _, err := topic.TryUpgrades(tc.steps...); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
	if _, err := event.NewTopic("orders", placed{}).TryUpgrades(toCents); err == nil || !strings.Contains(err.Error(), "not a type of the topic") {
		t.Errorf("a type of another topic: %v", err)
	}
}

// A type without upgrades costs the same on a topic with upgrades of other types.
func BenchmarkDecode(b *testing.B) {
	without := event.NewTopic("prices", price{}, placed{})
	with := without.WithUpgrades(toCents, toCurrency)
	order := &event.Envelope{ID: "1", Type: "order.placed", Data: []byte(`{}`)}
	for _, bm := range []struct {
		name  string
		topic *event.Topic
		env   *event.Envelope
	}{
		{"topic without upgrades", without, order},
		{"type without upgrades", with, order},
		{"current version", with, &event.Envelope{ID: "1", Type: "price.changed", SchemaVersion: "2", Data: []byte(`{}`)}},
		{"old version", with, &event.Envelope{ID: "1", Type: "price.changed", SchemaVersion: "1", Data: []byte(`{}`)}},
	} {
		b.Run(bm.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := bm.topic.Decode(bm.env); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
