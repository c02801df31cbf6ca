package inbox_test

import (
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// The letter of the handler "cook" must hold its key in the group of the ids. But a program that
// replays only the handler's name must still get the letter.
func TestDeadLetterOfARouterGoesToTheReplayedGroup(t *testing.T) {
	t.Parallel()
	asBookings := func(in *inbox.Inbox) message.HandlerMiddleware { return in.MiddlewareAs("bookings", "kitchen") }
	for name, c := range map[string]struct {
		middleware     func(*inbox.Inbox) message.HandlerMiddleware
		replay, letter string
		calls          []string
	}{
		"named group":    {kitchen, "kitchen", "orders/kitchen", []string{"cook:3"}},
		"named topic":    {asBookings, "kitchen", "bookings/kitchen", []string{"cook:3"}},
		"handler's name": {kitchen, "cook", "orders/cook", []string{"cook:2", "cook:3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBundle(t, 1)
			p := startProcess(t, b, func(in *inbox.Inbox) message.HandlerMiddleware {
				_, err := in.Replay(transport.SubscriberConfig{Group: c.replay})
				noError(t, err)
				return func(next message.HandlerFunc) message.HandlerFunc {
					return middleware.DeadLetter(in.Hold())(c.middleware(in)(failingFor("1", next)))
				}
			}, "cook")
			for _, e := range [][2]string{{"1", "a"}, {"2", "a"}, {"3", "b"}} {
				env := keyed(e[0], e[1])
				if !p.send("cook", env.Message()) {
					t.Fatalf("event %s was not acknowledged", env.ID)
				}
			}
			letter := one[string](t, b.db, `SELECT topic || '/' || grp FROM seambus_parked WHERE state = 'dead'`)
			if letter != c.letter || !slices.Equal(p.calls, c.calls) {
				t.Errorf("a letter in %s and the calls %v, want %s and %v", letter, p.calls, c.letter, c.calls)
			}
		})
	}
}

func failingFor(id string, next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if msg.UUID == id {
			return nil, errBoom
		}
		return next(msg)
	}
}
