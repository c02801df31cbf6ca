package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/internal/web"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

const (
	consoleAddr = "127.0.0.1:8085"
	// changePause is the time between two changes, so that users can watch them.
	changePause = 50 * time.Millisecond
)

// console serves the operators' console until stop ends. Meanwhile it changes orders slowly.
func (a *app) console(ctx, stop context.Context, tell io.Writer) error {
	if a.php != nil {
		return errors.New("--console needs this program's own monolith, but these orders come from the queue of another one")
	}
	pages, err := a.pages(stop)
	if err != nil {
		return err
	}
	ln, err := web.Listen(ctx, a.options.console)
	if err != nil {
		return fmt.Errorf("--console: %w", err)
	}
	if !web.Loopback(ln.Addr()) {
		return errors.Join(errors.New("--console has no TLS in this example: choose an address on loopback"), ln.Close())
	}
	src, err := a.source()
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	a.incident.tell, a.incident.redriven = tell, redriven(a.service.Inbox())
	sides, err := a.start(ctx)
	if err != nil {
		return errors.Join(err, src.Close(), ln.Close())
	}
	produced := make(chan error, 1)
	go func() {
		produced <- a.produce(ctx, stop, slowly{src, stop}, &progress{out: io.Discard, printed: time.Now()})
	}()
	// The login is a random token in the address. A real service asks its own login in WithUsers.
	token := "/" + rand.Text()
	guarded := http.NewServeMux()
	guarded.Handle(token+"/", http.StripPrefix(token, pages))
	fmt.Fprintf(tell, `console: http://%s%s/
Depot 7 does not answer, so orders that end in 7 fail. Find them under "Dead letters".
Redrive one of them: then the depot answers again, and new orders succeed. Redrive the others too.
Events without a type can never be handled: discard them. End with Ctrl-C.
`, ln.Addr(), token)
	err = web.Serve(stop, ln, guarded, slog.New(slog.NewTextHandler(tell, nil)), nil)
	return errors.Join(err, <-produced, src.Close(), sides.stop())
}

// pages returns the console for monolith and service.
func (a *app) pages(ctx context.Context) (http.Handler, error) {
	left, leftErr := a.monolith.Outbox().Operator()
	right, rightErr := a.service.Outbox().Operator()
	in, err := inbox.New(a.db.DB)
	if err = errors.Join(leftErr, rightErr, err); err != nil {
		return nil, err
	}
	broker, _ := a.broker.(transport.Inspector)
	return console.Handler(ctx, []console.Service{
		{Name: "monolith", Outboxes: []*outbox.Operator{left}, Inbox: in, Broker: broker},
		{Name: "fulfillment", Outboxes: []*outbox.Operator{right}, Inbox: a.service.Inbox(), Broker: broker},
	}, console.WithUsers(func(*http.Request) console.User {
		return console.User{Name: "you", Reads: true, Changes: true} // the request has the token
	}))
}

// slowly is a source that waits before each change.
type slowly struct {
	source
	stop context.Context //nolint:containedctx // the source's method has no context parameter
}

func (s slowly) Next() (monolith.Line, error) {
	if pause(s.stop, changePause) != nil {
		return monolith.Line{}, io.EOF
	}
	return s.source.Next()
}

// incident is the outage of depot 7, which orders that end in 7 need. Their events fail permanently,
// and later events of the same order wait. The depot answers again when an operator redrives the
// first dead letter.
type incident struct {
	redriven func(ctx context.Context, id string) (bool, error) // reports whether an operator has redriven an event
	tell     io.Writer                                          // gets a message when the depot answers again
	over     atomic.Bool
}

func newIncident() *incident { return new(incident) }

// depot fails while the depot of the order does not answer.
func (i *incident) depot(e contract.OrderStatusChanged) error {
	if i.over.Load() || e.OrderID%10 != 7 {
		return nil
	}
	return bus.Permanent(errors.New("depot 7 does not answer until a first redrive"))
}

// consumer is middleware that ends the incident before a redriven event is handled.
func (i *incident) consumer(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if !i.over.Load() && strings.HasSuffix(msg.Metadata[event.MetaPartitionKey], "7") {
			redriven, err := i.redriven(msg.Context(), msg.Metadata[event.MetaID])
			if err != nil {
				return nil, err
			}
			if redriven && !i.over.Swap(true) {
				fmt.Fprintln(i.tell, "Depot 7 answers again, so new orders no longer fail. Redrive the dead letters that are left.")
			}
		}
		return next(msg)
	}
}

// redriven reports whether the inbox's audit has a redrive of an event.
func redriven(in *inbox.Inbox) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, id string) (bool, error) {
		notes, err := in.LatestAudits(ctx, inbox.AuditFilter{ID: id})
		return slices.ContainsFunc(notes, func(n inbox.Audit) bool { return n.Action == "redrive" }), err
	}
}
