package header

import (
	"context"
	"fmt"
)

type propagatedKey struct{}

// WithPropagated returns a context in which new events inherit the named headers from the event
// being handled. The names travel in the context because they must cross the user's handler.
func WithPropagated(ctx context.Context, names []string) context.Context {
	return context.WithValue(ctx, propagatedKey{}, names)
}

// Propagated returns the names passed to [WithPropagated]. Do not modify the slice.
func Propagated(ctx context.Context) []string {
	names, _ := ctx.Value(propagatedKey{}).([]string)
	return names
}

// CheckPropagated returns an error unless one event can have all of the named headers.
func CheckPropagated(names []string) error {
	for _, name := range names {
		if err := CheckOwn(map[string]string{name: ""}); err != nil {
			return err
		}
	}
	if len(names) > MaxOwn {
		return fmt.Errorf("%d headers are listed, but an event can have at most %d", len(names), MaxOwn)
	}
	return nil
}
