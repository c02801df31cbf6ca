package rabbitmq

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

var billing = []transport.Subscription{{Topic: "orders", Group: "billing"}}

// examine returns the findings for group billing as lines, and an error unless they contain all wants.
func examine(t *testing.T, s *Settings, wants ...string) (string, error) {
	var out strings.Builder
	line := func(kind string) func(string) { return func(text string) { fmt.Fprintln(&out, kind, text) } }
	needs := transport.Needs{Subscriptions: billing, Found: line("ok"), Warn: line("warn"), Unready: line("unready"), Missing: line("missing")}
	if err := s.Examine(t.Context(), needs); err != nil {
		line("error")(strings.ReplaceAll(err.Error(), "\n", "\nerror "))
	}
	text := strings.ReplaceAll(out.String(), s.Prefix, "")
	for _, want := range wants {
		if !strings.Contains(text, want) {
			return text, fmt.Errorf("%q is not in\n%s", want, text)
		}
	}
	return text, nil
}

func finds(t *testing.T, s *Settings, wants ...string) string {
	t.Helper()
	text, err := examine(t, s, wants...)
	must(t, err)
	return text
}

func create(t *testing.T, s *Settings) {
	t.Helper()
	must(t, s.CreateMissing(t.Context(), transport.Needs{Subscriptions: billing, Found: func(string) {}, Warn: func(string) {}}))
}

func TestCheckFindsPoliciesThatDropMessages(t *testing.T) {
	t.Parallel()
	s := settings(t)
	create(t, s)
	if text := finds(t, s, `ok no policy drops messages of queue "orders_billing"`); strings.Count(text, "ok ") != strings.Count(text, "\n") {
		t.Errorf("a new queue has findings:\n%s", text)
	}
	set := func(kind, on string, definition object, wants ...string) {
		t.Helper()
		must(t, manage("PUT", kind+"/"+vhostPath+"/"+s.Prefix+on, object{"pattern": "^" + s.Prefix, "apply-to": on, "definition": definition}))
		await.Success(t, "the findings", func() error {
			_, err := examine(t, s, wants...)
			return err
		})
	}
	const gives = `policy "queues" gives queue "orders_billing" a `
	set("policies", "queues", object{"max-length": 9, "overflow": "reject-publish"}, "warn "+gives+"max-length:", "ok no policy drops")
	set("policies", "queues", object{"delivery-limit": 20, "max-length": 9, "max-length-bytes": 900, "expires": 900_000},
		"error "+gives+"delivery-limit", "error "+gives+"max-length:", "error "+gives+"max-length-bytes", "error "+gives+"expires")
	set("operator-policies", "queues", object{"message-ttl": 900_000}, `error policy "queues" or operator `+gives+"message-ttl")
	set("policies", "exchanges", object{"alternate-exchange": "rest"}, `error exchange "orders" has an alternate-exchange`)

	s.Management = ""
	if text := finds(t, s, "unready unknown: ", "set management"); strings.Contains(text, "no policy") {
		t.Errorf("without management:\n%s", text)
	}
}

func TestQueueWithOtherArgumentsIsRefused(t *testing.T) {
	t.Parallel()
	with := func(name string, value any) amqp.Table {
		arguments := queueArguments()
		arguments[name] = value
		maps.DeleteFunc(arguments, func(_ string, value any) bool { return value == nil })
		return arguments
	}
	for want, arguments := range map[string]amqp.Table{
		"is not a quorum queue":          {"x-single-active-consumer": true},
		"lacks x-single-active-consumer": with("x-single-active-consumer", nil),
		"lacks x-delivery-limit":         with("x-delivery-limit", nil),
		`argument "x-message-ttl"`:       with("x-message-ttl", 900_000),
	} {
		s := settings(t)
		tr := open(t, s)
		must(t, tr.ensureExchange(t.Context(), "orders"))
		must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(s.queue("orders", "billing"), true, false, false, false, arguments)
			return err
		}))
		s.Create = false
		finds(t, s, want, "drain the queue first", `error queue "orders_billing" is not bound`)
		sub, err := open(t, s).Subscriber(transport.SubscriberConfig{Group: "billing"})
		must(t, err)
		_, err = sub.Subscribe(t.Context(), "orders")
		if says(t, err, "has different properties"); errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("got %v, want a refusal", err)
		}
	}
}

func TestCheckAndReadOnlyUseCreateNothing(t *testing.T) {
	t.Parallel()
	s := settings(t)
	finds(t, s, `missing exchange "orders"`, `missing queue "orders_billing"`, "warn unknown: whether policies drop messages")
	tr, err := s.Open(t.Context(), transport.Needs{ReadOnly: true, Subscriptions: billing, DeadLetters: []string{"orders_billing_dead"}})
	must(t, err)
	defer tr.Close()
	_, err = tr.(*rabbitTransport).Inspect(t.Context(), "orders", "billing")
	says(t, err, "no queue")
	s.Create = false
	finds(t, s, `error exchange "orders" does not exist`, `error queue "orders_billing" does not exist`)
}

func TestDeadLettersWithoutAnInboxAreKeptInAQueue(t *testing.T) {
	t.Parallel()
	tr, err := settings(t).Open(t.Context(), transport.Needs{DeadLetters: []string{"orders_billing_dead"}})
	must(t, err)
	defer tr.Close()
	must(t, tr.Publisher().Publish("orders_billing_dead", events("a1")...))
}

func TestInvalidSettingsAndNamesAreRefused(t *testing.T) {
	t.Parallel()
	s := &Settings{
		Servers: []string{"amqp://shop:sesame@mq:5672", "shop:sesame"}, User: "shop", Prefix: "amq.",
		Management: "https://shop:sesame@mq", TLS: &TLSSettings{Cert: "c"},
	}
	err := s.Check()
	says(t, err, "servers: entry 1", "servers: entry 2", "password:", "vhost:", "tls:", "prefix:", "management:", "max_message_bytes:")
	if strings.Contains(err.Error(), "sesame") {
		t.Errorf("the error shows a password: %v", err)
	}
	s.Management = "http://mq:15672"
	says(t, s.Check(), "would send the password unencrypted")
	needs := transport.Needs{Publishes: []string{"amq.topic"}, Subscriptions: []transport.Subscription{{Topic: "a_b", Group: "c"}, {Topic: "a", Group: "b_c"}}}
	says(t, Defaults().CheckNeeds(needs), `exchange "amq.topic" has an invalid name`, `would share queue "a_b_c"`)
}
