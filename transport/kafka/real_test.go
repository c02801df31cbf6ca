package kafka_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport/internal/kafkatest"
)

// needReal returns the real cluster, or ends the test.
func needReal(t testing.TB) *cluster {
	t.Helper()
	return withAdmin(t, &cluster{brokers: strings.Split(testlevel.Server(t, kafkatest.BrokersVariable), ",")})
}

// Kafka's console producer and this transport must send a key to the same partition, and read each
// other's messages.
func TestKeysHaveThePartitionsOfTheConsoleProducer(t *testing.T) {
	t.Parallel()
	testlevel.Soak(t) // it starts a JVM
	c := needReal(t)
	topic := c.mustTopic(t, 7)
	var input strings.Builder
	const keys = 200
	for i := range keys {
		fmt.Fprintf(&input, "key-%d-żółć:%d\n", i, i)
	}
	cmd := exec.Command(testlevel.Server(t, serviceVar), "tool", "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", c.brokers[0],
		"--topic", topic, "--property", "parse.key=true", "--property", "key.separator=:")
	cmd.Stdin = strings.NewReader(input.String())
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "JAVA_TOOL_OPTIONS=-Dfile.encoding=UTF-8 -Dsun.jnu.encoding=UTF-8")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, rec := range c.records(t, topic, keys) {
		if want := partition.Of(string(rec.Key), 7); int(rec.Partition) != want {
			t.Errorf("the console put key %q on partition %d, want %d", rec.Key, rec.Partition, want)
		}
	}
	_, msgs := c.reader(t, topic)
	for range keys {
		next(t, msgs).Ack()
	}
}

// A million waiting messages must not need more memory than the limits allow.
func TestLagCostsNoMemory(t *testing.T) {
	testlevel.Soak(t)
	c := needReal(t)
	topic := c.mustTopic(t, 4)
	t.Cleanup(func() { _, _ = c.admin.DeleteTopics(context.Background(), topic) }) // it is large
	tr := c.open(t)
	const batch, batches = 20_000, 50
	for range batches {
		msgs := make([]*message.Message, batch)
		for i := range msgs {
			msgs[i] = message.NewMessage(watermill.NewUUID(), make([]byte, 500))
			msgs[i].Metadata[event.MetaPartitionKey] = fmt.Sprint(i % 1000)
		}
		publish(t, tr, topic, msgs...)
	}
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before, most := heap(), uint64(0)
	_, msgs := join(t, tr, topic, topic, 64)
	var handled atomic.Int64
	for range 64 {
		go func() {
			for msg := range msgs {
				await.Work(2 * time.Millisecond)
				msg.Ack()
				handled.Add(1)
			}
		}()
	}
	for sample := range int64(10) {
		await.That(t, "the handlers are at work", func() bool { return handled.Load() >= 10_000*(sample+1) })
		most = max(most, heap())
	}
	t.Logf("heap %d MB before, %d MB at most, with %d of %d handled", before>>20, most>>20, handled.Load(), batch*batches)
	if handled.Load() == batch*batches {
		t.Errorf("%d handled: there was no lag to measure", handled.Load())
	}
	if most > before+64<<20 {
		t.Errorf("the heap grew by %d MB", (most-before)>>20)
	}
}
