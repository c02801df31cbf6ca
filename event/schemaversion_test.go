package event_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
)

// receipt takes its schema version from the payload, so that one type stands for each program.
type receipt struct {
	Own   string `json:"own,omitempty"`
	Cents int    `json:"cents"`
	Note  string `json:"note,omitempty"`
	Lines []struct {
		SKU string `json:"sku"`
	} `json:"lines,omitempty"`
}

func (receipt) EventType() string       { return "receipt.due" }
func (receipt) PartitionKey() string    { return "" }
func (r receipt) SchemaVersion() string { return r.Own }

// ownReceipt reads a field under another name than its tag.
type ownReceipt struct{ Cents int }

func (ownReceipt) EventType() string    { return "receipt.due" }
func (ownReceipt) PartitionKey() string { return "" }

func (r *ownReceipt) UnmarshalJSON(data []byte) error {
	var fields map[string]int
	err := json.Unmarshal(data, &fields)
	r.Cents = fields["amount"]
	return err
}

// otherJSON may have other rules for names than encoding/json.
type otherJSON struct{}

func (otherJSON) ContentType() string                { return event.JSON{}.ContentType() }
func (otherJSON) Marshal(v any) ([]byte, error)      { return event.JSON{}.Marshal(v) }
func (otherJSON) Unmarshal(data []byte, v any) error { return event.JSON{}.Unmarshal(data, v) }

const handled, warned, refused = "handled", "warned", "refused"

// verdictOf says what becomes of an event, and returns the text of its error or warning.
func verdictOf(topic *event.Topic, wire, version, data string) (verdict, text string) {
	env := &event.Envelope{ID: "1", Type: wire, SchemaVersion: version, Data: []byte(data)}
	e, err := topic.Decode(env)
	switch warning := topic.VersionWarning(env, e); {
	case errors.Is(err, event.ErrContract):
		return refused, err.Error()
	case err != nil:
		return "failed", err.Error()
	case warning != "":
		return warned, warning
	}
	return handled, ""
}

func TestHigherFirstNumberIsRefusedAndOtherVersionsAreJudgedByTheirFields(t *testing.T) {
	t.Parallel()
	topics := map[string]*event.Topic{
		"without upgrades":         event.NewTopic("receipts", receipt{}),
		"upgrades of another type": event.NewTopic("receipts", receipt{}, price{}).WithUpgrades(toCurrency),
	}
	for name, topic := range topics {
		for _, c := range []struct{ own, sent, fields, want, names string }{
			{"", "2", `"cents":50`, refused, `schema version "2", this program has no schema version: deploy`},
			{"", "beta", `"cents":50`, refused, "deploy"},
			{"2", "3", `"cents":50`, refused, `schema version "3", this program has schema version "2"`},
			{"9", "10", `"cents":50`, refused, "deploy"},
			{"2026-03-01", "2026-11-01", `"cents":50`, refused, "deploy"},
			{"red", "blue", `"cents":50`, refused, "deploy"},
			{"v1.9", "v1.10", `"cents":0,"currency":"EUR"`, warned, `receipt.due: the event has schema version "v1.10"`},
			{"v1.9", "v1.10", `"amount":50`, refused, "cents"},
			{"2", "1", `"cents":50`, handled, ""},
			{"2", "", `"cents":50`, handled, ""},
			{"2", "v2.0", `"cents":50`, handled, ""},
			{"red", "red", `"cents":50`, handled, ""},
			{"2", "2", `"amount":50`, refused, "cents"},
			{"10", "9", `"amount":50`, refused, "cents"},
		} {
			got, text := verdictOf(topic, "receipt.due", c.sent, fmt.Sprintf(`{"own":%q,%s}`, c.own, c.fields))
			if got != c.want || !strings.Contains(text, c.names) {
				t.Errorf("%s: version %q with %s for %q is %s (%s), want %s", name, c.sent, c.fields, c.own, got, text, c.want)
			}
		}
	}
}

func TestEventWhoseFieldsCannotBeSeenIsJudgedByItsVersion(t *testing.T) {
	t.Parallel()
	for name, topic := range map[string]*event.Topic{
		"UnmarshalJSON": event.NewTopic("receipts", ownReceipt{}),
		"another codec": event.NewTopic("receipts", receipt{}).WithCodec(otherJSON{}),
	} {
		for version, want := range map[string]string{"": handled, "1.1": warned, "2": refused} {
			if got, text := verdictOf(topic, "receipt.due", version, `{"amount":50}`); got != want {
				t.Errorf("%s: version %q is %s (%s), want %s", name, version, got, text, want)
			}
		}
	}
}

func TestTypeWithAnUpgradeRefusesEachUnknownVersion(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("prices", price{}).WithUpgrades(toCurrency)
	for _, c := range []struct{ sent, data, want, names string }{
		{"1", `{"cents":1}`, handled, ""},
		{"3", `{"cents":1,"currency":"EUR"}`, refused, `"3" is unknown, this program has "2"`},
		{"2.1", `{"cents":1,"currency":"EUR"}`, refused, `"2.1" is unknown`},
		{"1", `{"euros":1}`, refused, "required fields cents"},
	} {
		if got, text := verdictOf(topic, "price.changed", c.sent, c.data); got != c.want || !strings.Contains(text, c.names) {
			t.Errorf("version %q with %s is %s (%s), want %s", c.sent, c.data, got, text, c.want)
		}
	}
}

func TestOldTypeOfAnUpgradeIsEncodedWithItsOwnVersion(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("prices", price{}).WithUpgrades(toCurrency)
	env, err := topic.Encode(t.Context(), &priceV1{Cents: 7})
	if err != nil || env.SchemaVersion != "1" || string(env.Data) != `{"cents":7}` {
		t.Errorf("got %+v, %v", env, err)
	}
	_, err = topic.Encode(t.Context(), priceV0{})
	if !errors.Is(err, event.ErrUnknownType) || !strings.Contains(err.Error(), `"price.changed" has the type event_test.price: use that type, or add an upgrade`) {
		t.Errorf("a type without an upgrade: %v", err)
	}
}
