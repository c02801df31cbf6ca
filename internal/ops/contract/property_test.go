package contract

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/jsonfields"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of the generated types")
	rounds = flag.Int("types", 500, "number of generated types")
)

func seeded(t *testing.T) *rand.Rand {
	t.Logf("repeat with -seed %d -types %d", *seed, *rounds)
	return rand.New(rand.NewPCG(*seed, 0))
}

// send returns the payload of v, and what a consumer with the type rt gets.
func send(v reflect.Value, rt reflect.Type) (data []byte, got reflect.Value, err error) {
	got = reflect.New(rt)
	if data, err = (event.JSON{}).Marshal(v.Interface()); err == nil {
		err = event.JSON{}.Unmarshal(data, got.Interface())
	}
	if missing, _ := jsonfields.Missing(rt, data); err == nil && len(missing) > 0 {
		err = fmt.Errorf("%v missing", missing)
	}
	return data, got.Elem(), err
}

func (g generated) contract(t *testing.T) *Contract {
	s, err := infer(g.rt(), false)
	if err != nil {
		t.Fatalf("%s: %v", g.rt(), err)
	}
	return &Contract{Topic: "t", Types: map[string]Type{"e": {Schema: s}}}
}

// checkArrival requires that a type is reported exactly if one of its values does not arrive, and
// that all other payloads match their schema.
func checkArrival(t *testing.T, g generated) {
	var lost error
	var payloads [][]byte
	for _, v := range g {
		data, got, err := send(v, g.rt())
		if payloads = append(payloads, data); err != nil || content(got) != content(v) {
			lost = fmt.Errorf("%s is sent as %s, and arrives as %s (%v)", content(v), data, content(got), err)
		}
	}
	if losses := jsonfields.Losses(g.rt()); lost != nil || losses != nil {
		if lost == nil || losses == nil {
			t.Errorf("%s: lost: %v; reported: %v", g.rt(), lost, losses)
		}
		return
	}
	schema, err := g.contract(t).Types["e"].Schema.Resolve(nil)
	if err != nil {
		t.Fatalf("%s: %v", g.rt(), err)
	}
	for _, data := range payloads {
		var payload any
		json.Unmarshal(data, &payload)
		if err := schema.Validate(payload); err != nil {
			t.Errorf("%s: %s: %v", g.rt(), data, err)
		}
	}
}

func TestEventsArriveAndMatchTheirSchemaOrAreReported(t *testing.T) {
	t.Parallel()
	for _, values := range wholeValues {
		g := leaf(values).field("v")
		if checkArrival(t, g); jsonfields.Losses(g.rt()) != nil {
			t.Errorf("%s is refused", g.rt())
		}
	}
	r := seeded(t)
	for range *rounds {
		checkArrival(t, newRecipe(r).build())
	}
}

// scalars returns the keys and values in a payload that are not empty. Numbers are exact.
func scalars(data []byte) (all []string) {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	for token, err := dec.Token(); err == nil; token, err = dec.Token() {
		text := fmt.Sprint(token)
		if n, ok := new(big.Rat).SetString(text); ok {
			text = n.RatString()
		}
		if !slices.Contains([]string{"{", "}", "[", "]", "v", "V", "<nil>", "", `""`, "0", "false"}, text) {
			all = append(all, text)
		}
	}
	return all
}

// misread returns an error if a consumer with the type rt refuses or changes one of the values.
func (g generated) misread(rt reflect.Type) error {
	for _, v := range g {
		data, got, err := send(v, rt)
		if err != nil {
			return fmt.Errorf("%s: %w", data, err)
		}
		again, _ := event.JSON{}.Marshal(got.Interface())
		kept := scalars(again)
		if omitted := len(again) < len(data) && bytes.Contains(again, []byte("{}")); !omitted &&
			slices.ContainsFunc(scalars(data), func(s string) bool { return !slices.Contains(kept, s) }) {
			return fmt.Errorf("%s becomes %s", data, again)
		}
	}
	return nil
}

func TestAcceptedChangesKeepEventsReadable(t *testing.T) {
	t.Parallel()
	r, accepted := seeded(t), 0
	for range 3 * *rounds {
		steps := newRecipe(r)
		before := steps.build()
		steps[r.IntN(2)*r.IntN(len(steps))] = r.Int() // mostly the leaf
		after := steps.build()
		if before.rt() == after.rt() || jsonfields.Losses(before.rt()) != nil || jsonfields.Losses(after.rt()) != nil {
			continue
		}
		changes := Compare(before.contract(t), after.contract(t))
		if slices.ContainsFunc(changes, Change.Breaks) {
			continue
		}
		accepted++
		err := before.misread(after.rt())
		if err == nil && len(changes) == 0 {
			err = after.misread(before.rt())
		}
		if err != nil {
			t.Errorf("%s to %s passes with %v, but %v", before.rt(), after.rt(), changes, err)
		}
	}
	if accepted < *rounds/20 {
		t.Errorf("only %d changes were accepted", accepted)
	}
}

func TestSafeChangesAreAccepted(t *testing.T) {
	t.Parallel()
	accept := func(before, after generated) {
		if jsonfields.Losses(before.rt()) != nil || jsonfields.Losses(after.rt()) != nil {
			return
		}
		if changes := Compare(before.contract(t), after.contract(t)); slices.ContainsFunc(changes, Change.Breaks) {
			t.Errorf("%s to %s: %v", before.rt(), after.rt(), changes)
		}
	}
	for _, wrap := range wrappers {
		for _, values := range wholeValues {
			g := wrap(leaf(values))
			accept(g.field("v"), g.field("v,omitempty"))
			accept(g.field("v"), g.field("v,omitzero"))
			accept(g.field("v"), wrappers[1](g).field("v")) // a pointer
		}
		for _, pair := range [][]any{{smallSize(0), size(0)}, {lowOnly(0), priority(0)}, {priority(0), 0}, {size(0), ""}, {int8(0), 0}, {Author{}, signed{}}} {
			accept(wrap(leaf(pair[:1])).field("v"), wrap(leaf(pair[1:])).field("v"))
		}
	}
	for _, pair := range [][]any{{0, big.Int{}}, {0, json.Number("")}, {0.0, json.Number("")}} {
		accept(leaf(pair[:1]).field("v"), leaf(pair[1:]).field("v"))
	}
}
