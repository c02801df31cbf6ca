package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/kafka"
)

// lines collects the lines of a log.
type lines struct {
	mu  sync.Mutex
	all []string
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, string(p))
	return len(p), nil
}

func (l *lines) with(text string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.all {
		if strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}

// If max_gap stops a partition, Ping says so until it continues. The log says it once, also if the
// partition stops again soon.
func TestStoppedPartitionIsReported(t *testing.T) {
	t.Parallel()
	c, log := newCluster(t), new(lines)
	topic := c.mustTopic(t, 1)
	const gap = 20
	tr := c.open(t, kafka.WithMaxGap(gap), kafka.WithMaxWaiting(gap/2), kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	_, out := join(t, tr, topic, topic, 4)
	for round := range 2 {
		slow := keyed("slow", fmt.Sprint("slow", round))
		publish(t, tr, topic, slow)
		held := expect(t, out, slow.UUID)
		var others []*message.Message
		for i := range 3 * gap {
			others = append(others, keyed(fmt.Sprint(i), fmt.Sprint(round, "-", i)))
		}
		publish(t, tr, topic, others...)
		left, stopped := len(others), func() bool {
			err := tr.Ping(t.Context())
			return err != nil && strings.Contains(err.Error(), fmt.Sprintf("partition 0 of topic %q", topic)) &&
				strings.Contains(err.Error(), fmt.Sprintf("offset %d is unfinished and max_gap is 20", round*(3*gap+1)))
		}
		await.That(t, "Ping names the partition", func() bool {
			select {
			case m := <-out:
				m.Ack()
				left--
			default:
			}
			return stopped()
		})
		await.That(t, "the log names the partition", func() bool { return log.with("partition stopped") != nil })
		held.Ack()
		for ; left > 0; left-- {
			next(t, out).Ack()
		}
		await.Success(t, "the partition continues", func() error { return tr.Ping(t.Context()) })
	}
	if got := log.with("partition stopped behind an unfinished message"); len(got) != 1 || !strings.Contains(got[0], "remedy=") {
		t.Errorf("logged %q, want one line with a remedy", got)
	}
}

func TestPartitionThatIsFullOfAFailingKeyIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithMaxWaiting(10))
	_, out := join(t, tr, topic, topic, 4)
	const queue = 50
	for i := range queue {
		publish(t, tr, topic, keyed("bad", fmt.Sprint(i)))
	}
	next(t, out).Nack()
	await.That(t, "Ping names the limit", func() bool {
		return strings.Contains(fmt.Sprint(tr.Ping(t.Context())), "offset 0 is unfinished and max_waiting is 10")
	})
	for range queue {
		next(t, out).Ack()
	}
	await.Success(t, "the partition continues", func() error { return tr.Ping(t.Context()) })
}

// With an inbox, an event with a long delay waits there. Otherwise the partition would stop after
// 50 events of other keys.
func TestLongDelayDoesNotStopOtherKeys(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, _ := c.names(t)
	tr := c.open(t, kafka.WithMaxGap(50), kafka.WithMaxWaiting(20))
	in, err := inbox.New(dialecttest.SQLite(t).Open(t))
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithInbox(in))
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	handled := make(map[string]bool)
	bus.Handle(b, topic, topic.Name(), func(_ context.Context, e placed) error {
		if e.Order == "late" {
			return bus.RetryAfter(errors.New("the bank is closed"), 45*time.Second)
		}
		mu.Lock()
		defer mu.Unlock()
		handled[e.Order] = true
		return nil
	})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	<-b.Ready()
	events := []event.Event{placed{"late"}}
	for i := range 300 {
		events = append(events, placed{fmt.Sprint(i)})
	}
	if err := b.Publish(t.Context(), topic, events...); err != nil {
		t.Fatal(err)
	}
	await.That(t, "all other keys are handled", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(handled) == 300
	})
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
