package contract_test

import (
	"testing"

	"google.golang.org/protobuf/types/known/apipb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
	"github.com/seambus/seambus/internal/ops/contract"
)

type (
	mixin        struct{ *apipb.Mixin }
	byRoot       struct{ mixin }
	method       struct{ *apipb.Method }
	upgraded     struct{ method }
	byInnerField struct{ *apipb.Api }
	withJSON     struct {
		Name string `json:"name"`
	}
	upgradedToJSON struct{ withJSON }
)

func (mixin) EventType() string              { return "order.noted" }
func (e mixin) PartitionKey() string         { return e.GetName() }
func (e byRoot) PartitionKey() string        { return e.GetRoot() }
func (method) EventType() string             { return "order.noted" }
func (e method) PartitionKey() string        { return e.GetName() }
func (upgraded) SchemaVersion() string       { return "2" }
func (byInnerField) EventType() string       { return "order.noted" }
func (e byInnerField) PartitionKey() string  { return e.GetSourceContext().GetFileName() }
func (withJSON) EventType() string           { return "order.noted" }
func (e withJSON) PartitionKey() string      { return e.Name }
func (upgradedToJSON) SchemaVersion() string { return "2" }

var notes = event.NewTopic("notes", mixin{}).WithCodec(protoevent.Codec{})

func TestRulesForProtobuf(t *testing.T) {
	t.Parallel()
	contractOf := func(current event.Event, steps ...event.UpgradeStep) *contract.Contract {
		c, err := contract.Of(event.NewTopic("notes", current).WithCodec(protoevent.Codec{}).WithUpgrades(steps...))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	toMethod := event.Upgrade(func(old mixin) upgraded { return upgraded{method{&apipb.Method{Name: old.GetName()}}} })
	fromJSON := event.Upgrade(func(old withJSON) upgraded { return upgraded{method{&apipb.Method{Name: old.Name}}} })
	toJSON := event.Upgrade(func(old mixin) upgradedToJSON { return upgradedToJSON{withJSON{old.GetName()}} })
	for name, tc := range map[string]struct {
		before, after *contract.Contract
		want          string
	}{
		"the same":                     {contractOf(mixin{}), contractOf(mixin{}), ""},
		"another key":                  {contractOf(mixin{}), contractOf(byRoot{}), `never: key changed from "{name}" to "{root}"`},
		"another message":              {contractOf(mixin{}), contractOf(method{}), "never: type changed from application/protobuf google.protobuf.Mixin to application/protobuf google.protobuf.Method"},
		"another message, upgraded":    {contractOf(mixin{}), contractOf(upgraded{}, toMethod), `consumers: schema version changed from "" to "2"`},
		"from JSON":                    {contractOf(withJSON{}), contractOf(method{}), "never: type changed from object to application/protobuf google.protobuf.Method"},
		"from JSON with an upgrade":    {contractOf(withJSON{}), contractOf(upgraded{}, fromJSON), "consumers: content type changed from application/json to application/protobuf"},
		"to JSON":                      {contractOf(mixin{}), contractOf(withJSON{}), "never: type changed from application/protobuf google.protobuf.Mixin to object"},
		"to JSON with an upgrade":      {contractOf(mixin{}), contractOf(upgradedToJSON{}, toJSON), "consumers: content type changed from application/protobuf to application/json"},
		"from a file without messages": {&contract.Contract{Topic: "notes", Types: map[string]contract.Type{"order.noted": {Key: "{name}", ContentType: "application/protobuf"}}}, contractOf(mixin{}), ""},
	} {
		if got := first(contract.Compare(tc.before, tc.after)); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
	if got := contractOf(byInnerField{}).Types["order.noted"].Key; got != "{sourceContext.fileName}" {
		t.Errorf("the key is %q", got)
	}
}
