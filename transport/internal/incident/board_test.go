package incident_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/internal/incident"
)

func wantShown(t *testing.T, b *incident.Board, want string) {
	t.Helper()
	if got := fmt.Sprint(b.Incidents()); got != "["+want+"]" {
		t.Fatalf("got %s, want [%s]", got, want)
	}
}

func TestCallsWithoutSuccessAreAStallAfter30Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stalled = `stall: topic "orders": group "mail": cannot read since 2000-01-01T00:00:00Z: `
		log := new(await.Buffer)
		b := incident.NewBoard(slog.New(slog.NewTextHandler(log, nil)))
		done := b.Try("orders", "mail", "read")
		await.Virtual(29 * time.Second)
		wantShown(t, b, "")
		await.Virtual(time.Second)
		wantShown(t, b, stalled+"no answer")
		done(errors.New("refused"))
		b.Try("orders", "mail", "read")(context.Canceled)
		b.Try("invoices", "mail", "read")(nil)
		wantShown(t, b, stalled+"refused")
		b.Try("orders", "mail", "read")(nil)
		wantShown(t, b, "")
		if text := log.String(); strings.Count(text, "transport stalled") != 1 || strings.Count(text, "transport recovered") != 1 {
			t.Errorf("want one line for the stall and one for its end:\n%s", text)
		}
	})
}

func TestSingleFailuresAreNotAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := incident.NewBoard(slog.New(slog.DiscardHandler))
		for range 2 {
			b.Try("orders", "", "publish")(errors.New("refused"))
			await.Virtual(45 * time.Second)
			wantShown(t, b, "")
			await.Virtual(45 * time.Second)
		}
	})
}

func TestLatestLossesAreShownForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := incident.NewBoard(slog.New(slog.DiscardHandler))
		for range 100 {
			b.Lost("orders", "mail", errors.New("deleted"))
		}
		await.Virtual(59 * time.Minute)
		if n := len(b.Incidents()); n != 16 {
			t.Errorf("%d losses are shown, want 16", n)
		}
		b.Disordered("orders", "", errors.New("more partitions"))
		await.Virtual(time.Minute)
		wantShown(t, b, `disorder: topic "orders": at 2000-01-01T00:59:00Z: more partitions`)
	})
}
