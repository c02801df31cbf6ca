package cli

import (
	"errors"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestOperatorSeesAndMovesAWaitingEvent(t *testing.T) {
	t.Parallel()
	i := newIncident(t, dialecttest.SQLite(t), bus.WithInnerMiddleware(func(message.HandlerFunc) message.HandlerFunc {
		return func(*message.Message) ([]*message.Message, error) {
			return nil, bus.RetryAfter(errors.New("the depot is closed"), time.Hour)
		}
	}))
	e := shipped{"41", 1}
	i.publish(e)
	i.await(1, `SELECT count(*) FROM seambus_parked`)
	wantText(t, i.command(exitOK, "waiting", "list"), "DUE", e.EventID(), "the depot is closed")
	wantText(t, i.command(exitOK, "waiting", "list", "--json"), `"due": "20`, `"attempts": 1`)
	wantText(t, i.command(exitOK, "trace", e.EventID()), "due at 20", "after 1 counted attempt", "the depot is closed")

	order := func(action string, more ...string) []string {
		return append([]string{"waiting", action, "--by", "ann", "--why", "ticket 812"}, more...)
	}
	wantText(t, i.command(exitNoRow, "deadletter", "discard", "--id", e.EventID(), "--by", "ann", "--why", "ticket 812"), "give it up first")
	wantText(t, i.command(exitUsage, order("give-up")...), "select waiting events")
	wantText(t, i.command(exitUsage, "waiting", "try-now", "--all"), "--by and --why are required")
	wantText(t, i.command(exitOK, order("give-up", "--all", "--dry-run")...), "would give-up: 1")
	wantText(t, i.command(exitOK, order("try-now", "--key", "41")...), "done: 1")
	await.That(t, "the second attempt has failed", func() bool {
		return i.count(`SELECT count(*) FROM seambus_parked WHERE waiting LIKE '%"attempts":2%'`) == 1
	})
	wantText(t, i.command(exitOK, order("give-up", "--all")...), "done: 1")
	wantText(t, i.command(exitOK, "trace", e.EventID()), "retried", "attempts ended", "ticket 812", "dead-lettered after 2 attempts")
	wantText(t, i.command(exitNoRow, order("try-now", "--id", e.EventID())...), "no such waiting event", "its state is dead")
}
