package event_test

import (
	"database/sql"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
)

// consumerVersion is the schema version of each type with ofConsumer. Only one test sets it.
var consumerVersion string

type ofConsumer struct{}

func (ofConsumer) EventType() string     { return "e" }
func (ofConsumer) PartitionKey() string  { return "k" }
func (ofConsumer) SchemaVersion() string { return consumerVersion }

type amount struct{ cents int }

func (a *amount) UnmarshalJSON(data []byte) error {
	var fields struct{ Cents int }
	err := json.Unmarshal(data, &fields)
	a.cents = fields.Cents
	return err
}

// Tenancy is exported, because encoding/json cannot fill a pointer to another type.
type Tenancy struct{ Tenant string }

// with is an event with an id and one more field.
type with[T any] struct {
	ofConsumer

	ID string
	X  T
}

type (
	optional struct {
		ofConsumer

		ID string    `json:",omitempty"`
		X  int       `json:",omitempty"`
		At time.Time `json:",omitzero"`
	}
	either struct {
		ofConsumer

		Old, New string
	}
	embedding struct {
		ofConsumer
		Tenancy
	}
	embeddingPointer struct {
		ofConsumer
		*Tenancy
	}
	inProtobuf struct {
		ofConsumer
		*wrapperspb.StringValue
	}
	orderLine struct {
		SKU      string
		Discount int
	}
)

func TestUnknownVersionsWithAndWithoutStrictVersions(t *testing.T) {
	const onlyID, renamed, proto = `{"id":"a"}`, `{"id":"a","amount":50}`, "\x0a\x01a"
	t.Cleanup(func() { consumerVersion = "" })
	for _, c := range []struct {
		name            string
		of              event.Event
		own, sent, data string
		usual, strict   string
	}{
		// The programs of these cases are correct.
		{"absent pointer", with[*string]{}, "", "1", onlyID, handled, handled},
		{"null for a pointer", with[*string]{}, "", "1", `{"id":"a","x":null}`, handled, handled},
		{"absent pointer, added field", with[*string]{}, "1.0", "1.1", `{"id":"a","extra":1}`, warned, refused},
		{"absent pointer, same version", with[*string]{}, "1", "1", onlyID, handled, handled},
		{"absent pointer, producer without a version", with[*string]{}, "1", "", onlyID, handled, handled},
		{"absent slice", with[[]string]{}, "", "1", onlyID, handled, handled},
		{"absent map", with[map[string]string]{}, "", "1", onlyID, handled, handled},
		{"omitempty only at the producer", with[string]{}, "", "1", onlyID, handled, handled},
		{"null for a string", with[string]{}, "", "1", `{"id":"a","x":null}`, handled, handled},
		{"null for a time", with[time.Time]{}, "", "1", `{"id":"a","x":null}`, handled, handled},
		{"omitzero on both sides", optional{}, "", "1", onlyID, handled, handled},
		{"zero in one line", with[[]orderLine]{}, "", "1", `{"id":"a","x":[{"sku":"a","discount":5},{"sku":"b"}]}`, handled, handled},
		{"reads both versions, new event", either{}, "", "2", `{"new":"a"}`, refused, refused},
		{"reads both versions, old event", either{}, "", "1", `{"old":"a"}`, handled, handled},
		{"one of two fields", either{}, "", "1", `{"new":"a"}`, handled, handled},
		{"names in another case", with[int]{}, "", "1", `{"Id":"a","x":50}`, handled, handled},
		{"embedded struct", embedding{}, "", "1", `{"tenant":"t"}`, handled, handled},
		{"absent embedded pointer", embeddingPointer{}, "", "1", `{}`, handled, handled},
		{"own UnmarshalJSON", with[amount]{}, "", "1", `{"id":"a","x":{"cents":5}}`, handled, handled},
		{"sql.NullString", with[sql.NullString]{}, "", "1", `{"id":"a","x":{"String":"","Valid":false}}`, handled, handled},
		{"RawMessage", with[json.RawMessage]{}, "", "1", `{"id":"a","x":{"y":1}}`, handled, handled},
		{"all fields", with[string]{}, "", "1", `{"id":"a","x":""}`, handled, handled},
		{"Protobuf, only the producer has a version", inProtobuf{}, "", "1", proto, handled, handled},
		{"Protobuf, another spelling", inProtobuf{}, "1", "1.0", proto, handled, handled},
		// These have renamed a field.
		{"1 to 2", with[int]{}, "1", "2", renamed, refused, refused},
		{"9 to 10", with[int]{}, "9", "10", renamed, refused, refused},
		{"1.0 to v2", with[int]{}, "1.0", "v2", renamed, refused, refused},
		{"1.0 to 1.1", with[int]{}, "1.0", "1.1", renamed, refused, refused},
		{"dates of one year", with[int]{}, "2024-01-01", "2024-06-01", renamed, refused, refused},
		{"none to a date", with[int]{}, "", "2024-06-01", renamed, refused, refused},
		{"a date to 2", with[int]{}, "2024-01-01", "2", renamed, refused, refused},
		{"v1beta1 to v1", with[int]{}, "v1beta1", "v1", renamed, refused, refused},
		{"to a release candidate", with[int]{}, "1.0.0", "2.0.0-rc1", renamed, refused, refused},
		{"omitempty at the consumer", optional{}, "1", "2", renamed, refused, refused},
		{"all fields renamed", optional{}, "1", "2", `{"order":"a","amount":50}`, refused, refused},
		{"in an embedded pointer", embeddingPointer{}, "1", "2", `{"org":"t"}`, refused, refused},
		{"within own UnmarshalJSON", with[amount]{}, "1", "2", `{"id":"a","x":{"minor":5}}`, refused, refused},
		{"old field is zero", with[int]{}, "1", "2", `{"id":"a","x":0,"amount":50}`, refused, refused},
		{"old pointer is null", with[*int]{}, "1", "2", `{"id":"a","x":null,"amount":50}`, refused, refused},
		{"Protobuf", inProtobuf{}, "", "2", proto, refused, refused},
		{"without a version", with[int]{}, "", "", renamed, refused, refused},
		// These events are older than their consumer.
		{"older", with[int]{}, "2", "1", `{"id":"a","x":5}`, handled, handled},
		{"older, without a new field", with[int]{}, "2", "1", onlyID, handled, handled},
		{"older in Protobuf", inProtobuf{}, "2", "", proto, handled, handled},
		{"from before dates", with[int]{}, "2024-01-01", "", `{"id":"a","x":5}`, handled, handled},
		{"from before 0.1", with[int]{}, "0.1", "", onlyID, handled, handled},
	} {
		consumerVersion = c.own
		topic := event.NewTopic("t", c.of)
		if c.data == proto {
			topic = topic.WithCodec(protoevent.Codec{})
		}
		for topic, want := range map[*event.Topic]string{topic: c.usual, topic.WithStrictVersions(): c.strict} {
			got, text := verdictOf(topic, "e", c.sent, c.data)
			if got != want || got == refused && !strings.Contains(text, "redrive the event") {
				t.Errorf("%s: the event is %s (%s), want %s by default and %s with strict versions", c.name, got, text, c.usual, c.strict)
			}
		}
	}
}

func TestStrictVersionsKeepUpgrades(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("prices", price{}).WithStrictVersions().WithUpgrades(toCurrency)
	for version, want := range map[string]error{"1": nil, "2": nil, "3": event.ErrContract} {
		_, err := topic.Decode(&event.Envelope{ID: "1", Type: "price.changed", SchemaVersion: version, Data: []byte(`{"cents":1,"currency":"EUR"}`)})
		if !errors.Is(err, want) {
			t.Errorf("version %s: got %v, want %v", version, err, want)
		}
	}
}
