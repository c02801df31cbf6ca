package sqllog_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

// If max_gap stops a partition, Ping says so until it continues. The log says it once, also if the
// partition stops again soon.
func TestStoppedPartitionIsReported(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const gap = 20
		var log await.Buffer
		tr, err := sqllog.New(t.Context(), d.Migrated(t, dialect.SetLog), sqllog.WithPartitions(1), sqllog.WithMaxGap(gap),
			sqllog.WithMaxWaiting(gap/2), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		check(t, err)
		out := subscribe(t, tr, "orders", "billing")
		for round := range 2 {
			check(t, tr.Publisher().Publish("orders", newMessage("slow", fmt.Sprint("slow", round))))
			held := next(t, out)
			var others []*message.Message
			for i := range 3 * gap {
				others = append(others, newMessage(fmt.Sprint(i), fmt.Sprint(round, "-", i)))
			}
			check(t, tr.Publisher().Publish("orders", others...))
			left, want := len(others), fmt.Sprintf(`partition 0 of topic "orders", because the message at position %d is unfinished and max_gap is 20`, round*(3*gap+1))
			await.That(t, "Ping names the partition", func() bool {
				select {
				case m := <-out:
					m.Ack()
					left--
				default:
				}
				err := tr.Ping(t.Context())
				return err != nil && strings.Contains(err.Error(), want)
			})
			await.That(t, "the log names the partition", func() bool { return stops(&log) == 1 })
			held.Ack()
			for ; left > 0; left-- {
				next(t, out).Ack()
			}
			await.Success(t, "the partition continues", func() error { return tr.Ping(t.Context()) })
		}
		check(t, tr.Close())
		if got := log.String(); stops(&log) != 1 || !strings.Contains(got, "remedy=") {
			t.Errorf("logged %q, want one line with a remedy", got)
		}
	})
}

func stops(log *await.Buffer) int {
	return strings.Count(log.String(), "partition stopped behind an unfinished message")
}

func TestPartitionThatIsFullOfAFailingKeyIsReported(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		tr, err := sqllog.New(t.Context(), d.Migrated(t, dialect.SetLog), sqllog.WithPartitions(1), sqllog.WithMaxWaiting(10))
		check(t, err)
		out := subscribe(t, tr, "orders", "billing")
		const queue = 50
		for i := range queue {
			check(t, tr.Publisher().Publish("orders", newMessage("bad", fmt.Sprint(i))))
		}
		next(t, out).Nack()
		await.That(t, "Ping names the limit", func() bool {
			return strings.Contains(fmt.Sprint(tr.Ping(t.Context())), "position 0 is unfinished and max_waiting is 10")
		})
		for range queue {
			next(t, out).Ack()
		}
		await.Success(t, "the partition continues", func() error { return tr.Ping(t.Context()) })
		check(t, tr.Close())
	})
}

// With an inbox, an event with a long delay waits there. Otherwise the partition would stop after
// 50 events of other keys.
func TestLongDelayDoesNotStopOtherKeys(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const events = 80
		db := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1), sqllog.WithMaxGap(50), sqllog.WithMaxWaiting(20), sqllog.WithLogger(logger()))
		check(t, err)
		in, err := inbox.New(db)
		check(t, err)
		b, err := bus.New(tr, bus.WithInbox(in))
		check(t, err)
		var handled atomic.Int64
		topic := event.NewTopic("orders", placed{})
		bus.Handle(b, topic, "billing", func(_ context.Context, e placed) error {
			if e.ID == "late" {
				return bus.RetryAfter(errors.New("the bank is closed"), 45*time.Second)
			}
			handled.Add(1)
			return nil
		})
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- b.Run(await.RarePolls(ctx)) }()
		<-b.Ready()
		all := []event.Event{placed{"late"}}
		for i := range events {
			all = append(all, placed{fmt.Sprint(i)})
		}
		check(t, b.Publish(t.Context(), topic, all...))
		await.That(t, "all other keys are handled", func() bool { return handled.Load() == events })
		stop()
		check(t, <-ended)
		check(t, tr.Close())
	})
}
