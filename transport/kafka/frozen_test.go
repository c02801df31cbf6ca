//go:build unix

package kafka_test

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// The transport has its default settings. The test logs how long each step takes.
func TestFrozenAndKilledLeadersAndTooFewReplicas(t *testing.T) {
	b := startBrokers(t, 3)
	topic, strict := b.replicated(t, 3), b.replicated(t, 1)
	tr, err := kafka.New(t.Context(), b.brokers)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tr.Close() })
	_, msgs := join(t, tr, topic, topic, 4)
	timed := func(step string, fn func()) {
		began := time.Now()
		fn()
		t.Logf("%s: %v", step, time.Since(began).Round(100*time.Millisecond))
	}
	flows := func(step string) {
		timed(step, func() {
			for p := range 3 {
				key := kafka.KeyOn(p, 3)
				await.Success(t, step, func() error { return tr.Publisher().Publish(topic, keyed(key, step+key)) })
				for msg := next(t, msgs); !msg.Ack() || msg.UUID != step+key; msg = next(t, msgs) {
				}
			}
		})
	}
	toStrict := func() error { return tr.Publisher().Publish(strict, keyed("k", "k")) }
	flows("start")
	await.Success(t, "both topics work", toStrict)
	await.That(t, "all replicas are in sync", func() bool { return b.inSync(topic) })
	b.nodes[0].cmd.Process.Signal(syscall.SIGSTOP)
	flows("a leader is frozen")
	b.nodes[0].cmd.Process.Signal(syscall.SIGCONT)
	await.That(t, "all replicas are in sync", func() bool { return b.inSync(topic) && b.inSync(strict) })
	if _, err := b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("3")}}, strict); err != nil {
		t.Fatal(err)
	}
	b.nodes[1].kill()
	flows("a leader is killed")
	timed("too few replicas are noticed", func() {
		await.That(t, "the topic is unavailable", func() bool { return errors.Is(toStrict(), transport.ErrTopicUnavailable) })
	})
	await.That(t, "a stall is reported", func() bool { return toStrict() != nil && tr.Incidents() != nil })
	t.Log(tr.Incidents())
	flows("the other topic continues")
	b.nodes[1].start(t)
	await.That(t, "all replicas are in sync", func() bool { return b.inSync(strict) })
	timed("the replicas are back", func() { await.Success(t, "the topic works again", toStrict) })
	wantHarm(t, tr, 0)
}
