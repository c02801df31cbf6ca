package saga_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
)

func TestBlockedDeadlineIsNotRetriedAndNamesItsDeadLetter(t *testing.T) {
	var deliveries atomic.Int64
	counted := bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			deliveries.Add(1)
			return next(msg)
		}
	})
	log := new(await.Buffer)
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		k.send(answers, do("fail"))
		k.wait(70 * time.Second)
		k.send(starts, do("late"))
		before := deliveries.Load()
		await.Virtual(20 * time.Minute)
		if n := deliveries.Load() - before; n != 0 {
			t.Errorf("%d deliveries while the deadline was blocked, want 0", n)
		}

		dead, err := k.Inbox().Parked(t.Context(), inbox.Filter{State: inbox.StateDead})
		must(t, err)
		id := dead[0].ID
		waiting, err := k.Inbox().Parked(t.Context(), inbox.Filter{State: inbox.StateReady})
		if err != nil || len(waiting) != 2 {
			t.Fatalf("%d events are waiting (%v), want the deadline and the later event", len(waiting), err)
		}
		for i := range waiting {
			wantText(t, waiting[i].Reason, id)
		}
		wantText(t, waitOf(t, k.Bus()), id)
		report := status.NewWatcher([]fleet.Service{fleet.Of("shop", k.Inbox())}).Look(t.Context())
		problems := fmt.Sprint(report.Problems)
		wantText(t, problems, `Deadline "x" of instance "a" waits for dead letter `+id)
		if strings.Contains(problems, "stalled") || strings.Contains(problems, "retrying") {
			t.Errorf("the status blames the blocked events: %s", problems)
		}
		if n := strings.Count(log.String(), "dead_letter_id="+id); n != 2 {
			t.Errorf("%d log lines name the dead letter, want one per blocked event:\n%s", n, log)
		}

		k.orderAll(t, (*inbox.Operator).Discard)
		await.Virtual(11 * time.Second)
		must(t, hasLog(k.DB(), "after x 1m, due x, late"))
		await.Virtual(11 * time.Second)
		if wait := waitOf(t, k.Bus()); wait != "" {
			t.Errorf("health still says %s", wait)
		}
	}, counted, bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
}

// The saga learns of these changes only from the tables.
func TestBlockEndsHoweverItIsResolved(t *testing.T) {
	for name, c := range map[string]struct {
		resolve func(*testing.T, kit)
		want    string
	}{
		"the dead letter no longer blocks its key": {func(t *testing.T, k kit) {
			_, err := k.DB().Exec(`UPDATE seambus_parked SET holds = 0`)
			must(t, err)
		}, "after x 1m, due x, late"},
		"an earlier event cancels the deadline": {func(t *testing.T, k kit) {
			k.publishAt(t, results, time.Now().Add(-time.Hour), do("cancel x"))
		}, "after x 1m, cancel x, late"},
	} {
		t.Run(name, func(t *testing.T) {
			inKit(t, newSaga(saga.On(results, command.PartitionKey, obey)), func(t *testing.T, k kit) {
				k.send(starts, do("after x 1m"))
				k.send(answers, do("fail"))
				k.wait(70 * time.Second)
				k.send(starts, do("late"))
				await.Virtual(time.Minute)
				c.resolve(t, k)
				await.Virtual(11 * time.Second)
				must(t, hasLog(k.DB(), c.want))
			})
		})
	}
}

// blockDeadline leaves a dead letter, an event behind it, and a deadline and a later event that wait for both.
func (k kit) blockDeadline(t *testing.T) {
	t.Helper()
	k.send(starts, do("after x 1m"))
	k.send(answers, do("fail"), do("behind"))
	k.wait(70 * time.Second)
	k.send(starts, do("late"))
	await.Virtual(time.Minute)
	must(t, hasLog(k.DB(), "after x 1m"))
}

func TestBlockedDeadlineRunsAfterADiscardWithBlockedEvents(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.blockDeadline(t)
		out, err := k.Inbox().Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Group: "test"}, Blocked: &inbox.Filter{}, By: "test", Why: "wrong"})
		if err != nil || out.Done != 1 || out.Blocked != 1 {
			t.Fatalf("Discard = %+v, %v, want one dead letter and one blocked event", out, err)
		}
		await.Virtual(11 * time.Second)
		must(t, hasLog(k.DB(), "after x 1m, due x, late"))
	})
}

func TestBlockedDeadlineRunsAfterOnDeadPassReleasesItsKey(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.blockDeadline(t)
		k.Stop()
		redeployed, err := bus.New(k.Transport(), append(k.BusOptions(), bus.WithInbox(k.Inbox()), bus.WithOutbox(k.Outbox()), bus.WithOnDead(bus.PassKey))...)
		must(t, err)
		must(t, newSaga().Register(redeployed, k.Outbox()))
		k.Run(redeployed.Run)
		await.Virtual(11 * time.Second)
		must(t, hasLog(k.DB(), "after x 1m, behind, due x, late"))
	})
}
