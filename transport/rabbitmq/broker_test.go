package rabbitmq

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

var must, says = wmtest.Must, wmtest.Says

// All tests share one virtual host, which is deleted with its queues at the end.
var (
	vhost     = fmt.Sprintf("test/%x", rand.Uint64())
	vhostPath = url.PathEscape(vhost)
	hasVHost  bool
	makeVHost = sync.OnceValue(func() error {
		hasVHost = true
		if err := manage("PUT", "vhosts/"+vhostPath, nil); err != nil {
			return err
		}
		return manage("PUT", "permissions/"+vhostPath+"/"+server().User.Username(), object{"configure": ".*", "write": ".*", "read": ".*"})
	})
)

func TestMain(m *testing.M) {
	m.Run()
	if hasVHost {
		_ = manage("DELETE", "vhosts/"+vhostPath, nil)
	}
}

type object = map[string]any

func server() *url.URL {
	u, _ := url.Parse(os.Getenv("SEAMBUS_TEST_RABBITMQ_URL"))
	return u
}

// manage calls the management API as the administrator.
func manage(method, path string, body object) error {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequest(method, os.Getenv("SEAMBUS_TEST_RABBITMQ_MANAGEMENT")+"/api/"+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	request.URL.User = server().User
	request.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if text, _ = io.ReadAll(answer.Body); answer.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s", method, path, answer.Status, text)
	}
	return nil
}

// settings returns settings with a prefix of their own.
func settings(t *testing.T) *Settings {
	t.Helper()
	testlevel.Server(t, "SEAMBUS_TEST_RABBITMQ_URL")
	must(t, makeVHost())
	s := Defaults(server().Host)
	password, _ := server().User.Password()
	s.User, s.Password, s.VHost, s.NoTLS = server().User.Username(), transport.NewSecret(password), vhost, true
	s.Prefix, s.Create, s.Management = wmtest.Prefix(), true, os.Getenv("SEAMBUS_TEST_RABBITMQ_MANAGEMENT")
	return s
}

func open(t *testing.T, s *Settings) *rabbitTransport {
	t.Helper()
	return wmtest.Open(t, s, transport.Needs{}).(*rabbitTransport)
}

func isVersion3(tr *rabbitTransport) bool {
	return strings.HasPrefix(fmt.Sprint(tr.requests.current.Load().Properties["version"]), "3.")
}

// bindSink lets a topic take messages while it has no group. The sink keeps none.
func bindSink(t *testing.T, tr *rabbitTransport, topic string) error {
	if err := tr.ensureExchange(t.Context(), topic); err != nil {
		return err
	}
	return tr.request(t.Context(), func(ch *amqp.Channel) error {
		if _, err := ch.QueueDeclare("sink", true, false, false, false, amqp.Table{"x-max-length": 0}); err != nil {
			return err
		}
		return ch.QueueBind("sink", "", tr.settings.exchange(topic), false, nil)
	})
}

// events returns messages with ids such as a1 and b1. The letter is the key.
func events(ids ...string) (msgs []*message.Message) {
	for _, id := range ids {
		msgs = append(msgs, (&event.Envelope{ID: id, Source: "shop", Type: "order.placed", PartitionKey: id[:1], Data: []byte("{}")}).Message())
	}
	return msgs
}

func publish(t *testing.T, tr *rabbitTransport, ids ...string) {
	t.Helper()
	must(t, tr.Publisher().Publish("orders", events(ids...)...))
}

// member is a member of a group on topic orders.
type member struct {
	transport.Subscriber
	t        *testing.T
	messages <-chan *message.Message
}

func join(t *testing.T, tr *rabbitTransport) *member {
	t.Helper()
	return joinAs(t, tr, "billing")
}

func joinAs(t *testing.T, tr *rabbitTransport, group string) *member {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
	must(t, err)
	messages, err := sub.Subscribe(t.Context(), "orders")
	must(t, err)
	return &member{sub, t, messages}
}

func (m *member) next(id string) *message.Message {
	m.t.Helper()
	msg := await.Receive(m.t, "message "+id, m.messages)
	if id != "" && msg.UUID != id {
		m.t.Fatalf("got message %s, want %s", msg.UUID, id)
	}
	return msg
}

// sourcesOf returns the subscriptions of a transport whose queue has this suffix.
func sourcesOf(tr transport.Transport, suffix string) (all []*source) {
	for key := range tr.(*rabbitTransport).sources.Range {
		if s := key.(*source); strings.HasSuffix(s.queue.name, suffix) {
			all = append(all, s)
		}
	}
	return all
}
