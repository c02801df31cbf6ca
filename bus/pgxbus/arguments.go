package pgxbus

import (
	"bytes"
	"math/big"
	"reflect"
	"sync"

	"github.com/jackc/pgx/v5"
)

// copyArguments replaces the arguments in q with deep copies. pgx encodes them only when it sends the batch,
// because it needs their types from the server. By then the handler has run for other events.
func copyArguments(q *pgx.Batch) {
	var c copier
	for _, query := range q.QueuedQueries {
		args := make([]any, len(query.Arguments)) // the handler may reuse this slice too
		for i, arg := range query.Arguments {
			args[i] = c.argument(arg)
		}
		query.Arguments = args
	}
}

// copier copies all that a value reaches through exported fields. A copy keeps its type, so pgx encodes it in
// the same way. Unexported fields stay as they are: they may lead to a time zone or to a client.
type copier struct {
	copies map[reference]reflect.Value // so that a cycle ends
}

// reference identifies a pointer, a map or a slice.
type reference struct {
	of      reflect.Type
	address uintptr
	length  int
}

func (c *copier) argument(arg any) any {
	switch v := arg.(type) {
	case nil, string, int, int64, float64, bool:
		return arg
	case []byte:
		return bytes.Clone(v)
	}
	return c.value(reflect.ValueOf(arg)).Interface()
}

func (c *copier) value(v reflect.Value) reflect.Value {
	switch kind := v.Kind(); {
	case kind == reflect.Struct || kind == reflect.Array:
		to := reflect.New(v.Type()).Elem()
		to.Set(v)
		c.detach(to)
		return to
	case kind == reflect.Interface && !v.IsNil():
		return c.value(v.Elem())
	case (kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice) && !v.IsNil():
		return c.referenced(v)
	}
	return v
}

func (c *copier) referenced(v reflect.Value) (to reflect.Value) {
	ref := reference{of: v.Type(), address: v.Pointer()}
	if v.Kind() == reflect.Slice {
		ref.length = v.Len()
	}
	if known, ok := c.copies[ref]; ok {
		return known
	}
	if c.copies == nil {
		c.copies = make(map[reference]reflect.Value)
	}
	switch {
	case v.Kind() == reflect.Map:
		to = reflect.MakeMapWithSize(v.Type(), v.Len())
		c.copies[ref] = to
		for key, element := range v.Seq2() {
			to.SetMapIndex(key, c.value(element))
		}
	case v.Kind() == reflect.Slice:
		to = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		c.copies[ref] = to
		reflect.Copy(to, v)
		c.detachElements(to)
	case hasLock(v.Type().Elem()): // a copy of a locked mutex would never be unlocked
		return v
	default:
		to = reflect.New(v.Type().Elem()).Convert(v.Type())
		c.copies[ref] = to
		to.Elem().Set(v.Elem())
		c.detach(to.Elem())
	}
	return to
}

// detach replaces what the addressable v shares with its original.
func (c *copier) detach(v reflect.Value) {
	switch v.Kind() { //nolint:exhaustive // the default copies all other kinds
	case reflect.Struct:
		c.detachFields(v)
	case reflect.Array:
		c.detachElements(v)
	default:
		if v.CanSet() {
			v.Set(c.value(v))
		}
	}
}

func (c *copier) detachFields(v reflect.Value) {
	if v.CanInterface() {
		switch known := v.Addr().Interface().(type) { // common types with a buffer in an unexported field
		case *big.Int:
			*known = *new(big.Int).Set(known)
		case *bytes.Buffer:
			*known = *bytes.NewBuffer(bytes.Clone(known.Bytes()))
		}
	}
	for _, field := range v.Fields() {
		c.detach(field)
	}
}

func (c *copier) detachElements(v reflect.Value) {
	if kind := v.Type().Elem().Kind(); kind <= reflect.Complex128 || kind == reflect.String { // they share nothing
		return
	}
	for i := range v.Len() {
		c.detach(v.Index(i))
	}
}

func hasLock(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		if hasLock(field.Type) {
			return true
		}
	}
	return reflect.PointerTo(t).Implements(reflect.TypeFor[sync.Locker]())
}
