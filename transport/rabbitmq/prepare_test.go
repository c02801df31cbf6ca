package rabbitmq

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/transport"
)

// The producer retries until the topic has a binding, as a relay does.
func TestFirstAcceptedEventReachesAllGroupsThatStartTogether(t *testing.T) {
	t.Parallel()
	groups := []string{"search", "billing", "mail"}
	for name, start := range map[string]func(*Settings, *rabbitTransport) error{
		"service": func(_ *Settings, tr *rabbitTransport) error { return tr.Prepare(t.Context(), "orders", groups) },
		"two replicas": func(s *Settings, tr *rabbitTransport) error {
			other := open(t, s)
			defer other.Close()
			return errors.Join(inParallel([]*rabbitTransport{tr, other}, func(tr *rabbitTransport) error { return tr.Prepare(t.Context(), "orders", groups) })...)
		},
		"seambus create": func(s *Settings, _ *rabbitTransport) error {
			var needs transport.Needs
			for _, group := range groups {
				needs.Subscriptions = append(needs.Subscriptions, transport.Subscription{Topic: "orders", Group: group})
			}
			return s.CreateMissing(t.Context(), needs)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := settings(t)
			producer, consumer := open(t, s), open(t, s)
			must(t, producer.ensureExchange(t.Context(), "orders"))
			started := make(chan error, 1)
			go func() { started <- start(s, consumer) }()
			for last := false; ; {
				err := producer.Publisher().Publish("orders", events("a1")...)
				if !errors.Is(err, errNoQueue) || last {
					must(t, err)
					break
				}
				last = len(started) > 0
			}
			must(t, <-started)
			publish(t, producer, "a2")
			for _, group := range groups {
				m := joinAs(t, consumer, group)
				m.next("a1").Ack()
				m.next("a2").Ack()
			}
			if err := consumer.findExchange(t.Context(), s.queue("orders", "billing")); !isMissing(err) {
				t.Errorf("the staging exchange remains: %v", err)
			}
		})
	}
}

// Other frameworks give a queue an exchange with the same name.
func TestPrepareKeepsAnExchangeWithTheNameOfAQueue(t *testing.T) {
	t.Parallel()
	s := settings(t)
	tr, name := open(t, s), s.queue("orders", "billing")
	must(t, manage("PUT", "exchanges/"+vhostPath+"/"+name, object{"type": "fanout", "durable": true}))
	must(t, tr.Prepare(t.Context(), "orders", []string{"billing", "mail"}))
	must(t, tr.findExchange(t.Context(), name))
	publish(t, tr, "a1")
	joinAs(t, tr, "billing").next("a1")
	if began, err := tr.BeginWithNew(t.Context(), "orders", "mail"); err != nil || began.IsZero() {
		t.Errorf("the prepared group began at %v: %v", began, err)
	}
}
