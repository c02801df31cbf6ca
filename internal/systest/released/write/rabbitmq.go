package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/rabbitmq"
)

// rabbitHost is what a virtual host contains. The names of the fields are those of the management API.
type rabbitHost struct {
	Exchanges []rabbitExchange `json:"exchanges"`
	Queues    []rabbitQueue    `json:"queues"`
	Bindings  []rabbitBinding  `json:"bindings"`
}

type rabbitExchange struct {
	Name       string         `json:"name"`
	Type       string         `json:"type"`
	Durable    bool           `json:"durable"`
	AutoDelete bool           `json:"auto_delete"`
	Internal   bool           `json:"internal"`
	Arguments  map[string]any `json:"arguments"`
}

type rabbitQueue struct {
	Name       string            `json:"name"`
	Durable    bool              `json:"durable"`
	AutoDelete bool              `json:"auto_delete"`
	Arguments  map[string]any    `json:"arguments"`
	Waiting    []amqp.Publishing `json:"waiting"`
}

type rabbitBinding struct {
	Source      string         `json:"source"`
	Destination string         `json:"destination"`
	RoutingKey  string         `json:"routing_key"`
	Arguments   map[string]any `json:"arguments"`
}

// writeRabbitMQ writes a virtual host whose names have the prefix "shop-". The groups billing and mail
// have not read the examples on the topic orders, and each has a dead letter. That of billing is in the
// queue that keeps dead letters. That of mail is in the queue of group ops, which reads them.
func writeRabbitMQ(ctx context.Context, name string) (err error) {
	r, err := newRabbit()
	if err != nil {
		return err
	}
	if err := r.manage(ctx, http.MethodPut, "vhosts/"+scratch, "", nil); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, r.manage(context.WithoutCancel(ctx), http.MethodDelete, "vhosts/"+scratch, "", nil))
	}()
	const allRights = `{"configure": ".*", "write": ".*", "read": ".*"}`
	if err := r.manage(ctx, http.MethodPut, "permissions/"+scratch+"/"+r.server.User.Username(), allRights, nil); err != nil {
		return err
	}
	events := examples()
	letters := events[len(events)-1:]
	events = events[:len(events)-1]
	if err := r.fill(ctx, events, letters); err != nil {
		return err
	}
	host, err := r.read(ctx)
	if err != nil {
		return err
	}
	return writeJSON(name, map[string]any{"events": events, "letters": letters, "host": host})
}

type rabbit struct {
	server     *url.URL
	management string
}

func newRabbit() (r rabbit, _ error) {
	server, err := address("SEAMBUS_TEST_RABBITMQ_URL")
	if err != nil {
		return r, err
	}
	if r.management, err = address("SEAMBUS_TEST_RABBITMQ_MANAGEMENT"); err != nil {
		return r, err
	}
	r.server, err = url.Parse(server)
	return r, err
}

// manage calls the management API. It reads the answer unless into is nil.
func (r rabbit) manage(ctx context.Context, method, path, body string, into any) error {
	request, err := http.NewRequestWithContext(ctx, method, r.management+"/api/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.URL.User = r.server.User
	request.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, path, answer.Status)
	}
	if into == nil {
		return nil
	}
	return json.NewDecoder(answer.Body).Decode(into)
}

func (r rabbit) fill(ctx context.Context, events, letters []*event.Envelope) (err error) {
	settings := rabbitmq.Defaults(r.server.Host)
	password, _ := r.server.User.Password()
	settings.User, settings.Password = r.server.User.Username(), transport.NewSecret(password)
	settings.VHost, settings.Prefix, settings.NoTLS = scratch, "shop-", true
	const kept, read = "orders_billing_dead", "orders_mail_dead"
	needs := transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}, {Topic: "orders", Group: "mail"}, {Topic: read, Group: "ops"}},
		DeadLetters:   []string{kept, read},
		Found:         func(string) {},
	}
	if err := settings.CreateMissing(ctx, needs); err != nil {
		return err
	}
	t, err := settings.Open(ctx, needs)
	if err != nil {
		return err
	}
	for topic, all := range map[string][]*event.Envelope{"orders": events, kept: letters, read: letters} {
		for _, e := range all {
			err = errors.Join(err, t.Publisher().Publish(topic, e.Message()))
		}
	}
	return errors.Join(err, t.Close())
}

func (r rabbit) read(ctx context.Context) (host rabbitHost, err error) {
	if err := r.manage(ctx, http.MethodGet, "definitions/"+scratch, "", &host); err != nil {
		return host, err
	}
	slices.SortFunc(host.Exchanges, func(a, b rabbitExchange) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(host.Queues, func(a, b rabbitQueue) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(host.Bindings, func(a, b rabbitBinding) int { return strings.Compare(a.Destination, b.Destination) })
	conn, err := amqp.DialConfig(r.server.String(), amqp.Config{Vhost: scratch})
	if err != nil {
		return host, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	ch, err := conn.Channel()
	if err != nil {
		return host, err
	}
	for i := range host.Queues {
		if host.Queues[i].Waiting, err = drain(ctx, ch, host.Queues[i].Name); err != nil {
			return host, err
		}
	}
	return host, nil
}

// drain returns the messages of a queue, as their publisher has sent them.
func drain(ctx context.Context, ch *amqp.Channel, queue string) (all []amqp.Publishing, _ error) {
	state, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	deliveries, err := ch.ConsumeWithContext(ctx, queue, "", true, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	for range state.Messages {
		d, ok := <-deliveries
		if !ok {
			return nil, fmt.Errorf("queue %q gave %d of %d messages", queue, len(all), state.Messages)
		}
		maps.DeleteFunc(d.Headers, func(name string, _ any) bool { return strings.HasPrefix(name, "x-") }) // the broker's own
		all = append(all, amqp.Publishing{
			Headers: d.Headers, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding, DeliveryMode: d.DeliveryMode,
			Priority: d.Priority, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, Expiration: d.Expiration, MessageId: d.MessageId,
			Timestamp: d.Timestamp, Type: d.Type, UserId: d.UserId, AppId: d.AppId, Body: d.Body,
		})
	}
	return all, nil
}
