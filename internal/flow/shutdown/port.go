package shutdown

// Port hides a value in the public type that embeds it: a [Bus] in a bus, and an [Owner] in a stack.
// It has no exported field or method, so the public API does not grow.
type Port[T any] struct{ hidden T }

// NewPort returns the port for v.
func NewPort[T any](v T) Port[T] { return Port[T]{v} }

func (p Port[T]) value() T { return p.hidden }

// BusOf returns what an owner needs of a *bus.Bus.
func BusOf(bus interface{ value() Bus }) Bus { return bus.value() }

// OwnerOf returns the owner of a *config.Stack.
func OwnerOf(stack interface{ value() *Owner }) *Owner { return stack.value() }
