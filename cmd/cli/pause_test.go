package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// An operator pauses a running service from another process, and resumes it.
func TestPauseAndResumeARunningService(t *testing.T) {
	t.Parallel()
	i := newIncident(t, dialecttest.SQLite(t))
	i.publish(shipped{"41", 1})
	i.await(1, `SELECT count(*) FROM shipments`)

	order := func(action, why string) []string {
		return []string{"inbox", action, "--group", "shipping", "--topic", "orders", "--by", "ann", "--why", why}
	}
	wantText(t, i.command(exitOK, order("pause", "the depot moves")...), "orders/shipping is paused\n")
	wantText(t, i.command(exitOK, order("pause", "again")...), "orders/shipping was already paused\n")
	wantText(t, i.command(exitOK, "inbox", "pauses"), "ann", "the depot moves")
	wantText(t, i.command(exitOK, "inbox", "pauses", "--json"), `"group": "shipping"`, `"why": "the depot moves"`)
	i.awaitPause()
	i.publish(shipped{"41", 2}, shipped{"42", 1})
	if n := i.count(`SELECT count(*) FROM shipments`); n != 1 {
		t.Errorf("%d events were handled, want 1", n)
	}

	wantText(t, i.command(exitOK, order("resume", "it has moved")...), "orders/shipping is resumed\n")
	i.await(3, `SELECT count(*) FROM shipments`)
	wantText(t, i.command(exitOK, order("resume", "again")...), "orders/shipping was not paused\n")
	wantText(t, i.command(exitOK, "deadletter", "audit"), "pause", "the depot moves", "resume", "it has moved")
	if n := i.count(`SELECT count(*) FROM seambus_parked`); n != 0 {
		t.Errorf("%d dead letters, want none", n)
	}

	wantText(t, i.command(exitNoRow, words("inbox pause --group shippers --topic orders --by ann --why x")...), `has no group "shippers"`)
	wantText(t, i.command(exitNoRow, words("inbox pause --group shippig --by ann --why x")...), `did you mean "shipping"?`)
	wantText(t, i.command(exitNoRow, words("inbox pause --group shipping --topic order --by ann --why x")...), "choose from: orders;")
	wantText(t, i.command(exitUsage, words("inbox pause --group shippers --force --by ann --why x")...), "--force requires --topic")
	wantText(t, i.command(exitOK, words("inbox pause --group shippers --topic orders --force --by ann --why x")...), "orders/shippers is paused")
	wantText(t, i.command(exitOK, words("inbox resume --group shippers --by ann --why x")...), "orders/shippers is resumed")
	wantText(t, i.command(exitUsage, "inbox", "pause", "--group", "shipping", "--topic", "orders"), "--by and --why are required")
	wantText(t, i.command(exitUsage, "inbox", "resume", "--by", "ann", "--why", "x"), "--group is required")
}

func wantText(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}

// awaitPause waits until the service reports that it is paused.
func (i *incident) awaitPause() {
	i.t.Helper()
	await.Success(i.t, "the service notices the pause", func() error {
		paused := false
		for _, p := range i.bus.Health(i.t.Context()) {
			paused = paused || strings.HasPrefix(p.Err.Error(), "paused by ann")
		}
		if !paused {
			return errors.New("it is not paused")
		}
		return nil
	})
}
