package sharedlog

import (
	"log/slog"
	"sync"

	"github.com/seambus/seambus/transport"
)

// LogUnrelayed warns that events wait, but no relay runs for the outbox. The program may have
// forgotten to run its App, or to give the outbox to the bus.
func LogUnrelayed(log *slog.Logger, outbox string) {
	log.Warn("events wait in an outbox without a relay", "outbox", outbox,
		"remedy", "after seambus.Open, call app.Serve or app.Run; otherwise pass the outbox to bus.WithOutbox, or call its Run")
}

type listener struct {
	told func(outbox string, to transport.Transport)
}

var (
	mu        sync.Mutex
	listeners = make(map[*listener]struct{})
)

// OnUnrelayed calls told for each outbox that is passed to [ReportUnrelayed], until stop is called.
func OnUnrelayed(told func(outbox string, to transport.Transport)) (stop func()) {
	l := &listener{told}
	mu.Lock()
	defer mu.Unlock()
	listeners[l] = struct{}{}
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(listeners, l)
	}
}

// ReportUnrelayed tells the listeners about an outbox without a relay. to is the transport to which the
// relay would publish.
func ReportUnrelayed(outbox string, to transport.Transport) {
	mu.Lock()
	defer mu.Unlock()
	for l := range listeners {
		l.told(outbox, to)
	}
}
