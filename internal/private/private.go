// Package private lets a package of Seambus call functions of a public package that users must not
// call. The public package makes them methods of an unexported type, and one of its public types
// embeds an [API] of that type under an unexported name:
//
//	private.Of(b).Parts(b, topic, group) // b is a *bus.Bus
//
// Only [Of] reaches these methods, and users cannot import it.
package private

// API marks the type that embeds it as the way to the methods of F. It has no size.
type API[F any] struct{}

func (API[F]) functions() (f F) { return f }

// Of returns the functions of owner's package. It uses only the type of owner, which may be nil.
func Of[F any](owner interface{ functions() F }) (f F) { return f }
