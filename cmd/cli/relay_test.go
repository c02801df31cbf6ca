package cli

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

type moved struct {
	Order int `json:"order"`
	N     int `json:"n"`
}

func (moved) EventType() string      { return "order.moved" }
func (e moved) PartitionKey() string { return fmt.Sprint(e.Order) }

// cluster is a Kafka in this process with one topic.
func cluster(t *testing.T, topic string) []string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, topic))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()
}

func writeConfig(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "seambus.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Two relay processes publish to Kafka the events that a service has only recorded. One of them is
// interrupted.
func TestRelaysPublishWhatServicesRecord(t *testing.T) {
	t.Parallel()
	brokers, file := cluster(t, "orders"), filepath.Join(t.TempDir(), "shop.db")
	cfg := writeConfig(t, fmt.Sprintf(`version: 1
transport: kafka://%s
databases: {main: {url: "sqlite://%s"}}
outboxes: {default: {lease: 500ms, poll: 5ms}}
`, brokers[0], file))
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers = brokers
	tr, err := settings.Open(t.Context(), transport.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	db, err := sql.Open("sqlite", "file:"+file+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	box, err := outbox.New(db, tr)
	if err != nil {
		t.Fatal(err)
	}

	var relays sync.WaitGroup
	relay := func() (interrupt func()) {
		ctx, cancel := context.WithCancel(context.Background())
		relays.Go(func() {
			var out, errOut bytes.Buffer
			if code := run(ctx, []string{"relay", "--config", cfg}, &out, &errOut); code != exitOK {
				t.Errorf("relay: exit %d, %s", code, errOut.String())
			}
		})
		return cancel
	}
	first, second := relay(), relay()
	defer relays.Wait()
	defer second()
	topic := event.NewTopic("orders", moved{})
	orders, changes := 10, testlevel.Size(6, 10, 30)
	for n := range changes {
		for order := range orders {
			if err := box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, moved{order, n}) }); err != nil {
				t.Fatal(err)
			}
		}
		if n == changes/2 {
			first()
		}
	}
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "audit"})
	if err != nil {
		t.Fatal(err)
	}
	msgs, err := sub.Subscribe(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	next := make(map[string]int)
	for total := 0; total < orders*changes; {
		msg := await.Receive(t, fmt.Sprintf("event %d of %d comes", total+1, orders*changes), msgs)
		env, err := event.FromMessage(msg)
		if err != nil {
			t.Fatal(err)
		}
		v, err := topic.Decode(env)
		if err != nil {
			t.Fatal(err)
		}
		switch n := v.(moved).N; {
		case n == next[env.PartitionKey]:
			next[env.PartitionKey]++
			total++
		case n > next[env.PartitionKey]:
			t.Fatalf("order %s: change %d came before %d", env.PartitionKey, n, next[env.PartitionKey])
		}
		msg.Ack()
	}
	if err := sub.Close(); err != nil {
		t.Error(err)
	}
}

func TestRelayRefusesInvalidUse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(transport, rest string) string {
		return writeConfig(t, fmt.Sprintf("version: 1\ntransport: %s\ndatabases: {main: {url: \"sqlite://%s/x.db\"}}\n%s", transport, dir, rest))
	}
	for name, c := range map[string]struct {
		args []string
		code int
		says []string
	}{
		"no file":        {[]string{"relay"}, exitUsage, []string{"--config"}},
		"missing file":   {[]string{"relay", "--config", dir + "/none.yaml"}, exitUsage, []string{"none.yaml"}},
		"memory":         {[]string{"relay", "--config", file("memory", "outboxes: {default: {}}")}, exitUsage, []string{"the memory transport delivers only within one process"}},
		"no outbox":      {[]string{"relay", "--config", file("memory", "")}, exitUsage, []string{"has no outboxes"}},
		"another outbox": {[]string{"relay", "--config", file("memory", "outboxes: {default: {}}"), "--outbox", "mail"}, exitUsage, []string{`"mail"`, "default"}},
		"typing errors":  {[]string{"relay", "--config", file("memroy", "outboxs: {}\n")}, exitUsage, []string{"memroy", "outboxs", "yaml:2", "yaml:4"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, _, errOut := call(t, c.args...)
			if code != c.code {
				t.Errorf("exit %d, want %d: %s", code, c.code, errOut)
			}
			for _, want := range c.says {
				if !strings.Contains(errOut, want) {
					t.Errorf("standard error lacks %q:\n%s", want, errOut)
				}
			}
		})
	}
}
