package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

// mostHeaders returns as many headers as an event may have, with values that brokers like to change.
func mostHeaders() map[string]string {
	headers := map[string]string{"type": `App\Message\Ordered`, "Tenant": " größte ", "tenant": `"a", b=c`, "a..b.": "dots", "long": strings.Repeat("x", 3500)}
	for len(headers) < 16 {
		headers[fmt.Sprint("X-Header-", len(headers))] = "v"
	}
	return headers
}

func TestOwnHeadersReachAHandlerOfAllTypes(t *testing.T) {
	scenario{
		title: "An event has 16 headers of its program. A handler for all types gets them unchanged: at first, after a retry, and after a redrive.",
		yaml:  "{subscriptions: {carts/audit: {}}}",
		service: func(s *service) error {
			bus.Subscribe(s.Bus(), event.NewTopic("carts"), "audit", bus.OnAny(func(ctx context.Context, e *event.Envelope) error {
				var changed []string
				for name, value := range mostHeaders() {
					if event.Header(ctx, name) != value {
						changed = append(changed, name)
					}
				}
				if e.OptionalFields == "" {
					changed = append(changed, "seambus_optional")
				}
				var call int
				err := s.pool.QueryRow(ctx, `INSERT INTO calls (changed) VALUES ($1) RETURNING n`, strings.Join(changed, " ")).Scan(&call)
				switch {
				case err != nil:
				case call == 1:
					err = errors.New("the log is busy")
				case call == 2:
					err = bus.Permanent(errors.New("the log is full"))
				default:
					_, err = inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO audit VALUES ($1)`, e.Type)
				}
				return err
			}))
			return nil
		},
		test: func(t *testing.T, w *world) {
			w.create()
			w.exec(`CREATE TABLE calls (n serial, changed text); CREATE TABLE audit (type text)`)
			w.start("a")
			ctx := t.Context()
			for name, value := range mostHeaders() {
				ctx = event.WithHeader(ctx, name, value) //nolint:fatcontext // that is how headers are added
			}
			must(t, w.tryRecord(ctx, event.NewTopic("carts", productOrdered{}), productOrdered{"7", "tea"}))
			w.await("the event is a dead letter", func() bool { return w.count(`SELECT count(*) FROM seambus_parked WHERE state = 'dead'`) == 1 })
			w.mustCommand("deadletter", "redrive", "--all", "--out-of-order", "--by", "ann", "--why", "the log has room")
			w.await("the event is in the log", func() bool { return w.count(`SELECT count(*) FROM audit WHERE type = 'product.ordered'`) == 1 })
			var changed string
			must(t, w.db.QueryRow(`SELECT trim(string_agg(changed, ' ')) FROM calls`).Scan(&changed))
			if changed != "" {
				t.Errorf("these headers have changed: %s", changed)
			}
		},
	}.run(t)
}
