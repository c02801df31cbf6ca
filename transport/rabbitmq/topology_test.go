package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// declare declares a queue as another program does.
func declare(t *testing.T, tr *rabbitTransport, name string, arguments amqp.Table) {
	t.Helper()
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(name, true, false, false, false, arguments)
		return err
	}))
}

// fetch returns the id of a queue's first message. The tools of RabbitMQ make the same call.
func fetch(t *testing.T, tr *rabbitTransport, name string) (id any) {
	t.Helper()
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
		d, _, err := ch.Get(name, true)
		id = d.Headers[uuidHeader]
		return err
	}))
	return id
}

func subscribe(t *testing.T, s *Settings, topic string) error {
	t.Helper()
	sub, err := open(t, s).Subscriber(transport.SubscriberConfig{Group: "billing"})
	must(t, err)
	_, err = sub.Subscribe(t.Context(), topic)
	return err
}

// teamSettings returns settings that name an exchange of this type and a queue. Only the exchange exists.
func teamSettings(t *testing.T, kind string) *Settings {
	t.Helper()
	s := settings(t)
	s.Topics, s.Groups = map[string]string{"orders": s.Prefix + "Shop.Events"}, map[string]string{"orders/billing": s.Prefix + "Invoices"}
	must(t, manage("PUT", "exchanges/"+vhostPath+"/"+s.Topics["orders"], object{"type": kind, "durable": true}))
	return s
}

func TestGroupReadsAnExistingQueueWithHarmlessArguments(t *testing.T) {
	t.Parallel()
	s := teamSettings(t, "fanout")
	tr, arguments := open(t, s), queueArguments()
	maps.Copy(arguments, amqp.Table{
		"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "17", "x-quorum-initial-group-size": 1, "x-queue-leader-locator": "balanced",
		"x-max-length": 5000, "x-overflow": "reject-publish", "x-delivery-limit": int64(1 << 31), "owner": "billing",
	})
	declare(t, tr, s.Prefix+"Invoices", arguments)
	m := join(t, tr)
	publish(t, tr, "a1")
	m.next("a1")
	if text := finds(t, s, `ok exchange "Shop.Events" exists`, `warn queue "Invoices" has a maximum length`); strings.Contains(text, "error") {
		t.Errorf("the check has an error:\n%s", text)
	}
}

func TestGroupReadsAnExistingQueueWithoutALimitAndWithTheRetention(t *testing.T) {
	t.Parallel()
	s := teamSettings(t, "fanout")
	s.Retention = 14 * day
	tr, arguments := open(t, s), queueArguments()
	arguments["x-message-ttl"] = s.Retention.Milliseconds()
	conn, err := tr.requests.get(t.Context())
	must(t, err)
	if !strings.HasPrefix(fmt.Sprint(conn.Properties["version"]), "3.") {
		arguments["x-delivery-limit"] = -1
	}
	declare(t, tr, s.Prefix+"Invoices", arguments)
	m := join(t, tr)
	publish(t, tr, "a1")
	m.next("a1")
	if text := finds(t, s, "before the retention of 336h"); strings.Contains(text, "error") || strings.Contains(text, "for longer") {
		t.Errorf("the check has findings:\n%s", text)
	}
}

func TestGroupGetsAllMessagesOfATopicExchange(t *testing.T) {
	t.Parallel()
	s := teamSettings(t, "topic")
	tr := open(t, s)
	declare(t, tr, s.Prefix+"Invoices", queueArguments())
	must(t, manage("POST", "bindings/"+vhostPath+"/e/"+s.Topics["orders"]+"/q/"+s.Prefix+"Invoices", object{"routing_key": "order.paid"}))
	finds(t, s, `missing the binding of queue "Invoices"`)
	m := join(t, tr)
	publish(t, tr, "a1")
	m.next("a1").Ack()
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
		return ch.Publish(s.Topics["orders"], "order.placed.eu", false, false, encode(events("a2")[0]))
	}))
	m.next("a2")
	if text := finds(t, s); strings.Contains(text, "error") || strings.Contains(text, "missing") {
		t.Errorf("the check has findings:\n%s", text)
	}
}

func TestDirectExchangeIsRefused(t *testing.T) {
	t.Parallel()
	const refusal = `has the type "direct", so no binding delivers all its messages to a group: bind a fanout exchange`
	s := teamSettings(t, "direct")
	says(t, subscribe(t, s, "orders"), refusal)
	finds(t, s, `error exchange "Shop.Events" `+refusal)
}

func TestTwoTopicsCannotShareANamedQueue(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.Groups = map[string]string{"billing": s.Prefix + "Invoices"}
	m := join(t, open(t, s))
	_, err := m.Subscribe(t.Context(), "refunds")
	says(t, err, `topics "orders" and "refunds" would share queue`)
}

func TestListedNamesAreChecked(t *testing.T) {
	t.Parallel()
	s := Defaults("mq:5672")
	s.Topics, s.Groups = map[string]string{"orders": "refunds", "mail": "a b"}, map[string]string{"orders/billing": "q", "audit": "q"}
	says(t, s.Check(), `topics.mail: "a b" is not a valid name`, `groups.orders/billing: "q" is also the name of "audit"`)
	says(t, s.CheckNeeds(transport.Needs{Publishes: []string{"orders", "refunds"}}), `would share exchange "refunds"`)
	if topics, groups := s.Names(); topics["orders"] != "refunds" || topics["*"] != "*" || groups["*/audit"] != "q" || groups["orders/billing"] != "q" {
		t.Errorf("the names are %v and %v", topics, groups)
	}
}

func TestFirstDeadLetterCreatesAQueueThatToolsCanRead(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	join(t, tr)
	letters := events("a1", "a2", "a3")
	letters[1].Metadata[event.MetaDeadTopic] = "orders"
	for i, topic := range []string{"orders_billing_dead", "rejects"} {
		must(t, tr.Publisher().Publish(topic, letters[i]))
		if id := fetch(t, tr, tr.settings.exchange(topic)); id != letters[i].UUID {
			t.Errorf("queue %s has %v, want %s", topic, id, letters[i].UUID)
		}
	}
	if err := tr.Publisher().Publish("player_dead", letters[2]); !errors.Is(err, errNoQueue) {
		t.Errorf("got %v, want that an ordinary event waits for a group", err)
	}
}

func TestDeadLetterWithoutAQueueNamesTheRemedy(t *testing.T) {
	t.Parallel()
	s := settings(t)
	create(t, s)
	s.Create = false
	tr := open(t, s)
	join(t, tr)
	says(t, tr.Publisher().Publish("orders_billing_dead", events("a1")...), "list the group under subscriptions and run `seambus create`")
}

// The broker cuts its answer about a queue with a long name.
func TestQueueForDeadLettersWithASingleConsumerIsAcceptedAndReported(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"orders_billing_dead", strings.Repeat("o", 200)} {
		s := settings(t)
		declare(t, open(t, s), s.Prefix+topic, queueArguments())
		var warnings string
		needs := transport.Needs{DeadLetters: []string{topic}, Warn: func(text string) { warnings += text }}
		must(t, wmtest.Open(t, s, needs).Publisher().Publish(topic, events("a1")...))
		must(t, s.Examine(t.Context(), needs))
		says(t, errors.New(warnings), "only a consumer or a shovel can read its dead letters")
	}
}

func TestNewQueueHasNoConsumerTimeoutAndCanBeDeclaredWithoutOne(t *testing.T) {
	t.Parallel()
	s := settings(t)
	create(t, s)
	tr, name := open(t, s), s.queue("orders", "billing")
	var info definition
	must(t, tr.get(t.Context(), &info, nil, "queues", name))
	if ms, _ := info.Arguments["x-consumer-timeout"].(float64); ms < float64((24 * 24 * time.Hour).Milliseconds()) {
		t.Errorf("the arguments are %v, want a timeout of 24 days", info.Arguments)
	}
	declare(t, tr, name, amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": true, "x-delivery-limit": int32(1 << 30)})
	if arguments := (queue{}).newArguments("4.3.0"); len(arguments) != len(queueArguments()) {
		t.Errorf("on 4.3 the arguments are %v, want no timeout", arguments)
	}
}

func TestConsumerTimeoutIsTheCauseOfTheInterruption(t *testing.T) {
	t.Parallel()
	s := settings(t)
	tr := open(t, s)
	if isVersion3(tr) {
		t.Skip("RabbitMQ 3.10 has one timeout for all queues")
	}
	must(t, manage("PUT", "policies/"+vhostPath+"/"+s.Prefix, object{"pattern": "^" + s.Prefix, "apply-to": "queues", "definition": object{"consumer-timeout": 100}}))
	m := join(t, tr)
	publish(t, tr, "a1")
	ctx := m.next("a1").Context()
	await.Receive(t, "the end of the handler's context", ctx.Done())
	expired, ok := errors.AsType[*transport.AckTimeoutError](context.Cause(ctx))
	if !ok || expired.Timeout != 100*time.Millisecond || !errors.Is(expired, transport.ErrLeaseLost) {
		t.Errorf("the cause is %v, want the timeout of the policy", context.Cause(ctx))
	}
	says(t, context.Cause(ctx), "raise consumer-timeout")
	m.next("a1")
}
