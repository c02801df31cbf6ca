package contract_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/ops/contract"
)

// base provides the methods of an event for types whose wire name and key do not matter.
type base struct{}

func (base) EventType() string    { return "order.placed" }
func (base) PartitionKey() string { return "" }

type colour string

func (colour) Enum() []any { return []any{"red", "green"} }

type fewer string

func (fewer) Enum() []any { return []any{"red"} }

type byOrder struct {
	OrderID  int64 `json:"orderId"`
	Customer int64 `json:"customer"`
}

func (byOrder) EventType() string      { return "order.placed" }
func (e byOrder) PartitionKey() string { return strconv.FormatInt(e.OrderID, 10) }

type byCustomer struct {
	OrderID  int64 `json:"orderId"`
	Customer int64 `json:"customer"`
}

func (byCustomer) EventType() string      { return "order.placed" }
func (e byCustomer) PartitionKey() string { return strconv.FormatInt(e.Customer, 10) }

type other struct{ base }

func (other) EventType() string { return "order.cancelled" }

type (
	plain struct {
		base
		Note string `json:"note"`
	}
	renamed struct {
		base
		Comment string `json:"comment"`
	}
	removed struct{ base }
	retyped struct {
		base
		Note int `json:"note"`
	}
	optional struct {
		base
		Note string `json:"note,omitempty"`
	}
	quoted struct {
		base
		Note int `json:"note,string"`
	}
	described struct {
		base
		Note string `json:"note" jsonschema:"for the courier"`
	}
	addedOptional struct {
		base
		Note string    `json:"note"`
		At   time.Time `json:"at,omitzero"`
	}
	addedRequired struct {
		base
		Note string    `json:"note"`
		At   time.Time `json:"at"`
	}
	enum struct {
		base
		Colour colour `json:"colour"`
	}
	narrowEnum struct {
		base
		Colour fewer `json:"colour"`
	}
	lines struct {
		base
		Lines []struct {
			Amount int32 `json:"amount"`
		} `json:"lines"`
	}
	wideLines struct {
		base
		Lines []struct {
			Amount int64 `json:"amount"`
		} `json:"lines"`
	}
	prices struct {
		base
		Prices map[string]int `json:"prices"`
	}
	textPrices struct {
		base
		Prices map[string]string `json:"prices"`
	}
	pointer struct {
		base
		Note *string `json:"note"`
	}
	// Events for a single field of the type T.
	value[T any] struct {
		base
		V T `json:"v"`
	}
	maybe[T any] struct {
		base
		V T `json:"v,omitempty"`
	}
	pair[T any] struct {
		base
		V T `json:"v,string"`
	}
)

type half float64

func (half) Enum() []any { return []any{0.5, 1} }

type grade int

func (grade) Enum() []any { return []any{1, 2, 3} }

// word accepts any text, and code only texts of two letters.
type word string

func (w word) MarshalText() ([]byte, error)     { return []byte(w), nil }
func (w *word) UnmarshalText(text []byte) error { *w = word(text); return nil }

type code string

func (c code) MarshalText() ([]byte, error) { return []byte(c), nil }
func (c *code) UnmarshalText(text []byte) error {
	if *c = code(text); len(text) != 2 {
		return errors.New("want two letters")
	}
	return nil
}

type tree[T any] struct {
	Name     T          `json:"name"`
	Children []*tree[T] `json:"children"`
}

type list struct {
	Next *list `json:"next,omitempty"`
}

type shortList struct {
	Next *struct {
		Next *shortList `json:"next,omitempty"`
	} `json:"next,omitempty"`
}

// Each rule is tested in both directions with a minimal pair of types.
func TestRules(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name          string
		before, after event.Event
		want, back    string // "first: text", or "" for no change
	}{
		{"field renamed", plain{}, renamed{}, `never: field removed, perhaps renamed to "comment"`, `never: field removed, perhaps renamed to "note"`},
		{"field removed", plain{}, removed{}, "never: field removed", "never: required field added"},
		{"type changed", plain{}, retyped{}, "never: type changed from string to integer", "never: type changed from integer to string"},
		{"optional made required", optional{}, plain{}, "never: optional field made required", "consumers: required field made optional"},
		{"number as text", plain{}, quoted{}, "never: only text of the format integer is allowed now", "consumers: any text is allowed now, not only the format integer"},
		{"larger number as text", pair[int32]{}, pair[int64]{}, "consumers: range of numbers widened", "never: range of numbers narrowed"},
		{"number no longer as text", quoted{}, retyped{}, "never: type changed from string to integer", "never: type changed from integer to string"},
		{"description", plain{}, described{}, "", ""},
		{"optional field added", plain{}, addedOptional{}, ": optional field added", "never: field removed"},
		{"required field added", plain{}, addedRequired{}, "never: required field added", "never: field removed"},
		{"enum narrowed", enum{}, narrowEnum{}, "never: values removed: green", "consumers: values added: green"},
		{"numbers in a list widened", lines{}, wideLines{}, "consumers: range of numbers widened", "never: range of numbers narrowed"},
		{"values of a map", prices{}, textPrices{}, "never: type changed from integer to string", "never: type changed from string to integer"},
		{"null allowed", plain{}, pointer{}, "consumers: null is allowed", "never: null is not allowed any more"},
		{"key changed", byOrder{}, byCustomer{}, `never: key changed from "{orderId}" to "{customer}"`, `never: key changed from "{customer}" to "{orderId}"`},
		{"type replaced", plain{}, other{}, "never: type removed", "never: type removed"},
		{"text to id", value[string]{}, value[uuid.UUID]{}, "never: only text of the format uuid is allowed now", "consumers: any text is allowed now, not only the format uuid"},
		{"text to time", value[string]{}, value[time.Time]{}, "never: only text of the format date-time is allowed now", "consumers: any text is allowed now, not only the format date-time"},
		{"text to bytes", value[*string]{}, value[[]byte]{}, "never: only text of the format base64 is allowed now", "never: the text is not encoded any more"},
		{"id to address", value[uuid.UUID]{}, value[netip.Addr]{}, "never: format changed from uuid to ip", "never: format changed from ip to uuid"},
		{"text with a type of its own", value[string]{}, value[word]{}, "", ""},
		{"text that the type checks", value[string]{}, value[code]{}, "never: only text of the format contract_test.code is allowed now", "consumers: any text is allowed now, not only the format contract_test.code"},
		{"smaller float", value[float64]{}, value[float32]{}, "never: range of numbers narrowed", "consumers: range of numbers widened"},
		{"unsigned to signed", value[uint64]{}, value[int64]{}, "never: range of numbers narrowed", "never: range of numbers narrowed"},
		{"small unsigned to signed", value[uint32]{}, value[int64]{}, "consumers: range of numbers widened", "never: range of numbers narrowed"},
		{"fractions", value[int32]{}, value[float64]{}, "consumers: type changed from integer to number", "never: type changed from number to integer"},
		{"fractions instead of null", value[*int32]{}, value[float64]{}, "never: null is not allowed any more", "never: type changed from number to integer"},
		{"certain fractions", value[int32]{}, value[half]{}, "never: type changed from integer to number", "never: type changed from number to integer"},
		{"integers that a float cannot hold", value[int64]{}, value[float64]{}, "never: type changed from integer to number", "never: type changed from number to integer"},
		{"text to enum", value[string]{}, value[colour]{}, "never: only certain values are allowed now", "consumers: every value is allowed now"},
		{"nullable enum narrowed", value[*colour]{}, value[*fewer]{}, "never: values removed: green", "consumers: values added: green"},
		{"enum allows null", value[colour]{}, value[*colour]{}, "consumers: null is allowed", "never: null is not allowed any more"},
		{"enum of numbers", value[grade]{}, value[int8]{}, "consumers: every value is allowed now", "never: only certain values are allowed now"},
		{"optional pointer to optional value", maybe[*int]{}, maybe[int]{}, "", ""},
		{"struct to map", value[customer]{}, value[map[string]string]{}, "never: type changed from object to map", "never: type changed from map to object"},
		{"keys of a map", value[map[string]int]{}, value[map[int]int]{}, "never: only text of the format integer is allowed now", "consumers: any text is allowed now, not only the format integer"},
		{"length of a list", value[[2]int]{}, value[[3]int]{}, "never: the list must have 3 elements now", "never: the list must have 2 elements now"},
		{"list of any length", value[[2]*int]{}, value[[]*int]{}, "consumers: null is allowed", "never: null is not allowed any more"},
		{"recursive type", value[tree[string]]{}, value[tree[int]]{}, "never: type changed from string to integer", "never: type changed from integer to string"},
		{"recursion ends", value[list]{}, value[shortList]{}, "never: type changed from the type at #/properties/v to object", "never: type changed from object to the type at #/properties/v"},
		{"any JSON", value[string]{}, value[any]{}, "never: type changed from string to any JSON", "never: type changed from any JSON to string"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			before, after := of(t, tc.before), of(t, tc.after)
			if got := first(contract.Compare(before, after)); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			if got := first(contract.Compare(after, before)); got != tc.back {
				t.Errorf("back: got %q, want %q", got, tc.back)
			}
			if changes := contract.Compare(before, of(t, tc.before)); len(changes) != 0 {
				t.Errorf("a contract differs from itself: %v", changes)
			}
		})
	}
}

// first returns the first breaking change, or the first change if none breaks.
func first(changes []contract.Change) string {
	for _, c := range changes {
		if c.Breaks() {
			return string(c.First) + ": " + c.Text
		}
	}
	for _, c := range changes {
		return string(c.First) + ": " + c.Text
	}
	return ""
}

func TestChangeInOneLine(t *testing.T) {
	t.Parallel()
	both, one := of(t, prices{}, other{}), of(t, textPrices{})
	var got []string
	for _, c := range contract.Compare(both, one) {
		text, _, _ := strings.Cut(c.String(), ": ")
		got = append(got, text)
	}
	if want := "orders order.cancelled, orders order.placed prices{}"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
	got = nil
	for _, c := range contract.Compare(one, both) {
		got = append(got, c.Type+" "+c.Field)
	}
	if want := "order.placed prices{}, order.cancelled "; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func of(t *testing.T, examples ...event.Event) *contract.Contract {
	t.Helper()
	c, err := contract.Of(event.NewTopic("orders", examples...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTopicAddedAndRemoved(t *testing.T) {
	t.Parallel()
	one := map[string]*contract.Contract{"orders": of(t, plain{})}
	if changes := contract.CompareAll(one, nil); len(changes) != 1 || !changes[0].Breaks() {
		t.Errorf("a removed topic: %v", changes)
	}
	if changes := contract.CompareAll(nil, one); len(changes) != 1 || changes[0].First != contract.AnyOrder || changes[0].Text != "topic added" {
		t.Errorf("a new topic: %v", changes)
	}
}

type customer struct {
	ID uuid.UUID `json:"id"`
}

type manyKeys struct {
	Tenant   string   `json:"tenant"`
	Customer customer `json:"customer"`
	Shop     uint16   `json:"shop"`
}

func (manyKeys) EventType() string { return "many.keys" }

func (e manyKeys) PartitionKey() string {
	return e.Tenant + "/" + e.Customer.ID.String() + "-" + strconv.Itoa(int(e.Shop))
}

type panics struct {
	Day string `json:"day"`
}

func (panics) EventType() string      { return "panics" }
func (e panics) PartitionKey() string { return strings.Split(e.Day, "-")[1] }

func TestKeyShowsItsFields(t *testing.T) {
	t.Parallel()
	c := of(t, manyKeys{}, panics{})
	if got := c.Types["many.keys"].Key; got != "{tenant}/{customer.id}-{shop}" {
		t.Error(got)
	}
	if got := c.Types["panics"].Key; !strings.Contains(got, "panics on a sample") {
		t.Error(got)
	}
}

// replaced contains itself.
type replaced struct {
	base
	By *replaced `json:"by"`
}

type deep struct {
	Inner map[string]deep `json:"a/b~c %d"`
}

// shadow has two fields with one name, of which encoding/json writes the outer one.
type shadow struct {
	plain
	Note int `json:"note"`
}

type unencodable struct {
	base
	Notify chan int `json:"notify"`
}

func TestTypeWithoutJSONFormIsNamed(t *testing.T) {
	t.Parallel()
	_, err := contract.Of(event.NewTopic("orders", unencodable{}))
	if err == nil || !strings.Contains(err.Error(), `topic "orders", type "order.placed"`) {
		t.Error(err)
	}
	if _, err := contract.Of(nil); err == nil {
		t.Error("a nil topic is accepted")
	}
}

func TestFileGivesTheSameContract(t *testing.T) {
	t.Parallel()
	c := of(t, enum{}, byOrderToo{})
	var file bytes.Buffer
	if err := c.Write(&file); err != nil {
		t.Fatal(err)
	}
	windows := "\ufeff" + strings.ReplaceAll(file.String(), "\n", "\r\n")
	for _, text := range []string{file.String(), windows} {
		got, err := contract.Read(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if changes := append(contract.Compare(c, got), contract.Compare(got, c)...); len(changes) != 0 {
			t.Errorf("changes by writing and reading: %v", changes)
		}
	}
	for _, wrong := range []string{"", "{}", `{"topic":"orders","types":{"a":{}}}`, "topic: orders"} {
		if _, err := contract.Read(strings.NewReader(wrong)); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

// The schema of a type that contains itself describes the inner values too.
func TestSchemaOfARecursiveType(t *testing.T) {
	t.Parallel()
	resolved, err := of(t, replaced{}).Types["order.placed"].Schema.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	innermost := map[string]any{"by": nil}
	if err := resolved.Validate(map[string]any{"by": map[string]any{"by": innermost}}); err != nil {
		t.Error(err)
	}
	innermost["by"] = "text"
	if err := resolved.Validate(map[string]any{"by": map[string]any{"by": innermost}}); err == nil {
		t.Error("the schema allows text for an inner event")
	}
}

type byOrderToo struct{ byOrder }

func (byOrderToo) EventType() string { return "order.moved" }

// JSON that encoding/json writes for an event must match the schema of its type.
func TestSchemaAcceptsWhatIsEncoded(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, e := range []event.Event{
		plain{Note: "x"}, quoted{Note: 7}, addedRequired{At: now}, enum{Colour: "red"}, lines{}, prices{Prices: map[string]int{"a": 1}}, pointer{},
		manyKeys{Customer: customer{uuid.New()}}, pointer{}, value[*colour]{}, value[*colour]{V: new(colour("red"))}, maybe[*colour]{},
		value[map[string]int]{}, value[map[int]string]{V: map[int]string{-7: "a"}}, value[[]int]{}, value[[]byte]{}, value[json.Number]{V: "1.5"},
		value[tree[int]]{V: tree[int]{Children: []*tree[int]{nil, {Name: 1}}}}, value[list]{V: list{Next: new(list)}}, replaced{By: new(replaced)},
		value[float32]{V: math.MaxFloat32}, value[int64]{V: math.MinInt64}, value[uint64]{V: math.MaxUint64}, pair[*int]{}, pair[*int]{V: new(3)}, pair[string]{V: "a"},
		value[map[string]*int]{V: map[string]*int{"a/b": nil}}, value[deep]{V: deep{Inner: map[string]deep{"": {}}}}, value[netip.Addr]{}, shadow{plain: plain{Note: "x"}, Note: 1},
	} {
		c := of(t, e)
		resolved, err := c.Types[e.EventType()].Schema.Resolve(nil)
		if err != nil {
			t.Fatal(err)
		}
		data, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		var value any
		if err := json.Unmarshal(data, &value); err != nil {
			t.Fatal(err)
		}
		if err := resolved.Validate(value); err != nil {
			t.Errorf("%s: %v", data, err)
		}
	}
}

type upgradable struct {
	base
	Note []string `json:"note"`
}

func (upgradable) SchemaVersion() string { return "2" }

// The content of these versions is the same.
type (
	second struct{ plain }
	third  struct{ plain }
)

func (second) SchemaVersion() string { return "2" }
func (third) SchemaVersion() string  { return "3" }

func TestSchemaVersions(t *testing.T) {
	t.Parallel()
	contractOf := func(current event.Event, steps ...event.UpgradeStep) *contract.Contract {
		c, err := contract.Of(event.NewTopic("orders", current).WithUpgrades(steps...))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	fromPlain := event.Upgrade(func(old plain) upgradable { return upgradable{Note: []string{old.Note}} })
	fromRenamed := event.Upgrade(func(renamed) upgradable { return upgradable{} })
	toSecond := event.Upgrade(func(old plain) second { return second{old} })
	for name, tc := range map[string]struct {
		before, after *contract.Contract
		want, remedy  string
	}{
		"new version with an upgrade": {contractOf(plain{}), contractOf(upgradable{}, fromPlain), `consumers: schema version changed from "" to "2"`, ""},
		"new version without an upgrade": {
			contractOf(plain{}), contractOf(upgradable{}), "never: type changed from string to array", "Upgrade events without a schema version with Topic.WithUpgrades",
		},
		"new version that needs no upgrade": {contractOf(plain{}), contractOf(second{}), `consumers: schema version changed from "" to "2"`, ""},
		"upgrade removed": {
			contractOf(upgradable{}, fromPlain), contractOf(upgradable{}), "never: upgrade of events without a schema version removed", "Keep the upgrade",
		},
		"old type changed": {
			contractOf(upgradable{}, fromPlain), contractOf(upgradable{}, fromRenamed),
			`never: field removed, perhaps renamed to "comment", in the old type for events without a schema version`, "Restore the old type",
		},
		"a version is skipped, though the content is the same": {
			contractOf(second{}, toSecond), contractOf(third{}, event.Upgrade(func(old plain) third { return third{old} })),
			`never: no upgrade of events of schema version "2"`, "Add an upgrade from this version",
		},
		"all versions have an upgrade": {
			contractOf(second{}, toSecond), contractOf(third{}, toSecond, event.Upgrade(func(old second) third { return third{old.plain} })),
			`consumers: schema version changed from "2" to "3"`, "",
		},
	} {
		changes := contract.Compare(tc.before, tc.after)
		if got := first(changes); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		} else if !strings.Contains(changes[0].Remedy, tc.remedy) {
			t.Errorf("%s: the remedy is %q, want %q", name, changes[0].Remedy, tc.remedy)
		}
	}
}
