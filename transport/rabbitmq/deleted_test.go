package rabbitmq

import (
	"fmt"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
)

func TestDeletedPartIsFoundAndItsRestorationReported(t *testing.T) {
	t.Parallel()
	s := settings(t)
	create(t, s)
	tr, exchange, name := open(t, s), s.exchange("orders"), s.queue("orders", "billing")
	bound := fmt.Sprintf("bound queue %q to exchange %q", name, exchange)
	for _, c := range []struct {
		remove  func(*amqp.Channel) error
		missing string
		changes []string
	}{
		{func(*amqp.Channel) error { return nil }, "", nil},
		{
			func(ch *amqp.Channel) error { return ch.QueueUnbind(name, "", exchange, nil) },
			fmt.Sprintf("the binding of queue %q to exchange %q", name, exchange), []string{bound},
		},
		{
			func(ch *amqp.Channel) error { return ch.ExchangeDelete(exchange, false, false) },
			fmt.Sprintf("exchange %q", exchange), []string{"created exchange", bound},
		},
		{
			func(ch *amqp.Channel) error { _, err := ch.QueueDelete(name, false, false, false); return err },
			fmt.Sprintf("queue %q", name), []string{"created queue"},
		},
	} {
		must(t, tr.request(t.Context(), c.remove))
		if got, err := tr.FindMissing(t.Context(), "orders", "billing"); got != c.missing || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, c.missing)
		}
		var changes []string
		must(t, s.CreateMissing(t.Context(), transport.Needs{
			Subscriptions: billing, Found: func(string) {}, Warn: func(string) {},
			Changed:      func(text string) { changes = append(changes, text) },
			MaybeChanged: func(text string) { t.Errorf("with management: %s", text) },
		}))
		if len(changes) != len(c.changes) {
			t.Fatalf("without %q: got the changes %q, want %q", c.missing, changes, c.changes)
		}
		for i, want := range c.changes {
			if !strings.HasPrefix(changes[i], want) {
				t.Errorf("got the change %q, want %q", changes[i], want)
			}
		}
	}
}
