package event

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// This file finds mistakes in event types. Most of them depend on the codec, which [Topic.WithCodec] may
// still change, so [NewTopic] cannot refuse them.

// Warnings lists mistakes in the topic's event types: fields that would be lost in transit, and
// optional methods that would be ignored because of their signature. A bus that handles such a type
// fails to start, and [Topic.Encode] rejects it.
//
// A type with only one of MarshalJSON and UnmarshalJSON is a special case. Warnings lists the
// fields that could be lost in either direction, but only the direction that your program uses
// causes a failure. You can produce the event if the type has MarshalJSON, and consume it if the
// type has UnmarshalJSON.
//
// Warnings also lists protobuf messages that are sent as JSON because the topic has no other codec.
// These lose no data, so they are only logged.
func (t *Topic) Warnings() []string {
	all := internals{}.Advice(t)
	for _, wire := range t.order {
		all = append(all, t.mistakes(t.types[wire], jsonfields.Sends|jsonfields.Receives)...)
	}
	return all
}

// Advice returns the warnings that prevent nothing.
func (internals) Advice(t *Topic) (all []string) {
	for _, wire := range t.order {
		if _, proto := t.types[wire].MethodByName("ProtoReflect"); proto && len(t.codecs) == 1 {
			all = append(all, t.types[wire].String()+" is a protobuf message, and encoding/json does not use protobuf's JSON format: "+
				"call WithCodec(protoevent.Codec{}) on the topic, or WithCodec(event.JSON{}) if it already contains such events in JSON")
		}
	}
	return all
}

// CheckReceived returns the mistakes in the types, current and old, into which a wire name is decoded.
func (internals) CheckReceived(t *Topic, wire string) error {
	errs, old := []error{t.checkType(t.types[wire], jsonfields.Receives)}, t.OldTypes(wire)
	if codec, ok := t.Codec(t.types[wire]).(readier); ok {
		errs = append(errs, codec.Ready())
	}
	for _, version := range slices.Sorted(maps.Keys(old)) {
		errs = append(errs, t.checkType(old[version], jsonfields.Receives))
	}
	return errors.Join(errs...)
}

// typeUse has all that the mistakes of a type depend on.
type typeUse struct {
	event, codec reflect.Type
	use          jsonfields.Use
}

// checkedTypes has the error of each typeUse, or nil. It is not part of a Topic, because a program may
// create a new Topic for each call.
var checkedTypes sync.Map

// checkType returns an error with the mistakes in rt.
func (t *Topic) checkType(rt reflect.Type, use jsonfields.Use) error {
	key := typeUse{rt, reflect.TypeOf(t.Codec(rt)), use}
	result, ok := checkedTypes.Load(key)
	if !ok {
		if all := t.mistakes(rt, use); len(all) > 0 {
			result = Disclose(errors.New(strings.Join(all, "; ")))
		}
		checkedTypes.Store(key, result)
	}
	err, _ := result.(error)
	return err
}

// mistakes knows only the codecs of this module, and those that embed them.
func (t *Topic) mistakes(rt reflect.Type, use jsonfields.Use) (all []string) {
	ptr := reflect.PointerTo(rt)
	for _, optional := range optionalMethods {
		want := optional.Method(0)
		if is, ok := ptr.MethodByName(want.Name); ok && !ptr.Implements(optional) {
			got := reflect.New(ptr).Elem().Method(is.Index).Type()
			all = append(all, fmt.Sprintf("%s of %s would be ignored because it is a %v: make it a %v, or give it another name",
				want.Name, rt, got, want.Type))
		}
	}
	codec := t.Codec(rt)
	for _, loss := range jsonfields.LossesIn(codec, rt, use) {
		if embedsJSON(codec) {
			loss += fmt.Sprintf(" (if the codec %T supports this, it must not embed event.JSON)", codec)
		}
		all = append(all, rt.String()+" does not arrive whole: "+loss)
	}
	return all
}

var optionalMethods = []reflect.Type{reflect.TypeFor[Versioned](), reflect.TypeFor[Identified](), reflect.TypeFor[SchemaVersioned]()}

// checkReceivers returns an error for an optional method with a pointer receiver, because encoding an
// event value would ignore the method.
func checkReceivers(rt reflect.Type) error {
	for _, optional := range optionalMethods {
		if !rt.Implements(optional) && reflect.PointerTo(rt).Implements(optional) {
			return fmt.Errorf("%s of %s has a pointer receiver and would be ignored: give it a value receiver", optional.Method(0).Name, rt)
		}
	}
	return nil
}
