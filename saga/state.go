package saga

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// checkState returns an error for each part of a state that JSON would lose or refuse.
func checkState(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] || t.Kind() != reflect.Pointer && t.Kind() != reflect.Interface && jsonfields.WritesItself(t) {
		return nil
	}
	seen[t] = true
	var errs []error
	switch k := t.Kind(); {
	case k == reflect.Pointer, k == reflect.Slice, k == reflect.Array, k == reflect.Map:
		return checkState(t.Elem(), seen)
	case k == reflect.Func, k == reflect.Chan, k == reflect.Interface && t.NumMethod() > 0:
		return fmt.Errorf("the state contains the type %s, which cannot be read from JSON: use a type with plain data", t)
	case k == reflect.Struct:
		for f := range t.Fields() {
			switch {
			case f.Tag.Get("json") == "-":
			case f.IsExported(), f.Anonymous && f.Type.Kind() == reflect.Struct:
				errs = append(errs, checkState(f.Type, seen))
			default:
				errs = append(errs, fmt.Errorf("field %s of %s would not be stored: export it, or give it the tag `json:\"-\"`", f.Name, t))
			}
		}
	}
	return errors.Join(errs...)
}

// decode reads a stored state. known is the part of it that S has fields for.
func (s Saga[S]) decode(stored []byte, state *S) (known []byte, err error) {
	if err := jsonfields.Unmarshal(stored, state); err != nil {
		return nil, err
	}
	known, err = json.Marshal(state)
	if s.Upgrade != nil {
		s.Upgrade(state)
	}
	return known, jsonfields.Unquote(err, nil, nil)
}

// encode returns the JSON of state, together with the stored fields that this program does not know.
func encode(stored, known []byte, state any) ([]byte, error) {
	changed, err := json.Marshal(state)
	if err != nil {
		return nil, jsonfields.Unquote(err, nil, nil)
	}
	return merge(stored, known, changed), nil
}

// merge applies the difference between known and changed to stored.
func merge(stored, known, changed []byte) []byte {
	if bytes.Equal(stored, known) || stored == nil {
		return changed
	}
	if bytes.Equal(known, changed) {
		return stored
	}
	if merged, ok := mergeAs(mergeObjects, stored, known, changed); ok {
		return merged
	}
	if merged, ok := mergeAs(mergeLists, stored, known, changed); ok {
		return merged
	}
	return changed
}

// mergeAs calls fn if all three values are a T.
func mergeAs[T any](fn func(stored, known, changed T) T, stored, known, changed []byte) ([]byte, bool) {
	var values [3]T
	for i, text := range [][]byte{stored, known, changed} {
		if string(text) == "null" || json.Unmarshal(text, &values[i]) != nil {
			return nil, false
		}
	}
	merged, err := json.Marshal(fn(values[0], values[1], values[2]))
	return merged, err == nil
}

func mergeObjects(stored, known, changed map[string]json.RawMessage) map[string]json.RawMessage {
	merged := make(map[string]json.RawMessage, len(stored))
	for name, value := range stored {
		if !hasField(known, name) && !hasField(changed, name) {
			merged[name] = value
		}
	}
	for name, value := range changed {
		merged[name] = merge(stored[name], known[name], value)
	}
	return merged
}

// hasField ignores the case, as encoding/json does.
func hasField(object map[string]json.RawMessage, name string) bool {
	if object[name] != nil {
		return true
	}
	for other := range object {
		if strings.EqualFold(other, name) {
			return true
		}
	}
	return false
}

// mergeLists finds the stored element for each element of changed. It recognises an unchanged element
// by its content. It recognises a changed one by its place, unless elements were moved or removed.
func mergeLists(stored, known, changed []json.RawMessage) []json.RawMessage {
	if len(stored) != len(known) {
		return changed
	}
	stays := func(i int) bool { return i < min(len(known), len(changed)) && bytes.Equal(known[i], changed[i]) }
	left := make(map[string][]json.RawMessage) // stored elements that have left their place
	for i, value := range known {
		if !stays(i) {
			left[string(value)] = append(left[string(value)], stored[i])
		}
	}
	merged, moved := make([]json.RawMessage, len(changed)), len(changed) < len(known)
	for i, value := range changed {
		switch same := left[string(value)]; {
		case stays(i):
			merged[i] = stored[i]
		case len(same) > 0:
			merged[i], left[string(value)], moved = same[0], same[1:], true
		default:
			merged[i] = value
		}
	}
	for i := 0; !moved && i < len(known); i++ {
		merged[i] = merge(stored[i], known[i], changed[i])
	}
	return merged
}
