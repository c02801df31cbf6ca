package quiet

import "context"

// Work returns nil if it is finished. Otherwise the error says what is left.
type Work func(context.Context) error

type awaitKey struct{}

// WithAwaiter returns a context whose [Await] calls add.
func WithAwaiter(ctx context.Context, add func(until context.Context, w Work)) context.Context {
	return context.WithValue(ctx, awaitKey{}, add)
}

// Await lets the test kit wait for work that it cannot see on its transport, until ctx ends. Outside the
// kit it does nothing.
func Await(ctx context.Context, w Work) {
	if add, ok := ctx.Value(awaitKey{}).(func(context.Context, Work)); ok {
		add(ctx, w)
	}
}
