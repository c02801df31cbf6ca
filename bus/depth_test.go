package bus_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
)

// A reader follows each of these functions from the worker to the handler. Before you raise the limit,
// look for the function on this way to which your step belongs.
func TestFewFunctionsLieAboveAHandler(t *testing.T) {
	t.Parallel()
	const most = 20
	synctest.Test(t, func(t *testing.T) {
		f, stacks := newFlow(t), make(chan []string, 1)
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Handle(b, f.topic, "deep", func(context.Context, placed) error {
			stacks <- ourCallers()
			return nil
		}, bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, f.topic, 1, 1)
		above := <-stacks
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		all := strings.Join(above, "\n")
		if len(above) > most {
			t.Errorf("%d functions lie above the handler, want at most %d:\n%s", len(above), most, all)
		}
		if strings.Contains(all, "/middleware.") || strings.Contains(all, "(*Inbox).Middleware") {
			t.Errorf("the delivery passes the middleware of a plain router:\n%s", all)
		}
	})
}

// ourCallers returns the functions of this module above its caller, the nearest first.
func ourCallers() (names []string) {
	pcs := make([]uintptr, 100)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)])
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); strings.HasPrefix(f.Function, "github.com/seambus/") {
			names = append(names, f.Function)
		}
	}
	return names
}
