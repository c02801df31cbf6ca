package bus

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/middleware"
)

// sameValue reports whether two values of the same option are equal.
func sameValue(a, b any) bool {
	switch a := a.(type) {
	case []message.HandlerMiddleware:
		return slices.EqualFunc(a, b.([]message.HandlerMiddleware), sameFunc)
	case event.Decoder:
		return sameFunc(a, b.(event.Decoder))
	case middleware.RetryPolicy:
		b := b.(middleware.RetryPolicy)
		same := sameFunc(a.Jitter, b.Jitter)
		a.Jitter, b.Jitter = nil, nil
		return same && reflect.DeepEqual(a, b)
	case event.DeadLetters:
		if to := topicOf(a); to != "" {
			return to == topicOf(b.(event.DeadLetters))
		}
	}
	if t := reflect.TypeOf(a); t != nil && t.Comparable() {
		return a == b
	}
	return reflect.DeepEqual(a, b)
}

// sameFunc reports whether a and b are the same closure. Package reflect compares only the code,
// which is the same for all closures of one constructor, even if its arguments differ.
func sameFunc[F message.HandlerMiddleware | event.Decoder | func() float64](a, b F) bool {
	return *(*unsafe.Pointer)(unsafe.Pointer(&a)) == *(*unsafe.Pointer)(unsafe.Pointer(&b)) //nolint:gosec // a func is one pointer
}

// differs returns the error for an option that has different values in two registrations.
func differs(name string, before, now []any) error {
	for _, v := range now {
		switch v.(type) {
		case []message.HandlerMiddleware, event.Decoder:
			return fmt.Errorf("%s is passed with two handlers, and Go cannot compare functions: "+
				"it applies to the whole subscription, so pass it with one of them, or the same variable with both", name)
		}
	}
	return fmt.Errorf("option %s is %s with one handler and %s with another: it applies to the whole subscription, so pass it once",
		name, showValues(before), showValues(now))
}

// showValues formats the values of an option for an error message.
func showValues(values []any) string {
	var shown []string
	for _, v := range values {
		switch v := v.(type) {
		case []message.HandlerMiddleware:
			for _, m := range v {
				shown = append(shown, nameOf(m))
			}
		case event.DeadLetters:
			shown = append(shown, storeName(v))
		default:
			if k := reflect.ValueOf(v).Kind(); k == reflect.Pointer || k == reflect.Func {
				shown = append(shown, fmt.Sprintf("%T at %p", v, v))
				continue
			}
			shown = append(shown, fmt.Sprintf("%+v", v))
		}
	}
	return strings.Join(shown, ", ")
}
