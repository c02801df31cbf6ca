package inboxstore

import (
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestProcessThatStopsRenewingIsSilentInEachOfItsSubscriptions(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	db := d.Migrated(t, dialect.SetInbox)
	kind, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	table := NewSummaries(db, kind)
	renewed, other := Subscription{Group: "billing", Topic: "orders"}, Subscription{Group: "mail", Topic: "orders"}
	report := func(sub Subscription, process string, joins bool) {
		t.Helper()
		state := &consume.Snapshot{Member: consume.Member{Host: process}, Renewed: sub == renewed}
		state.Member.Calls.Slow = 1 // without a renewal such a summary would soon expire
		if sub == other {
			state.Member.Calls.Slow = 0
		}
		if _, err := table.Report(t.Context(), sub, process, state, joins); err != nil {
			t.Fatal(err)
		}
	}
	// after lets time pass for the process "sick" alone.
	after := func(d time.Duration, want string) {
		t.Helper()
		err := table.row(renewed).Update(t.Context(), func(all map[string]summary, _ time.Time) error {
			s := all["sick"]
			s.Until, s.Renewal.At, s.Renewal.Until = s.Until.Add(-d), s.Renewal.At.Add(-d), s.Renewal.Until.Add(-d)
			all["sick"] = s
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		report(renewed, "healthy", false)
		found, err := table.Reported(t.Context(), []Subscription{renewed, other})
		if err != nil {
			t.Fatal(err)
		}
		for _, sub := range []Subscription{renewed, other} {
			var hosts []string
			for _, s := range found[sub].Silent {
				hosts = append(hosts, s.Host)
			}
			if got := strings.Join(hosts, " "); got != want {
				t.Errorf("%s, after %v more: the silent processes are %q, want %q", sub.Group, d, got, want)
			}
		}
	}
	report(other, "sick", true)
	report(renewed, "sick", true)
	after(20*time.Second, "")
	after(31*time.Second, "sick")
	after(23*time.Hour, "sick")
	after(time.Hour, "")

	report(renewed, "sick", false)
	after(time.Minute, "sick")
	report(renewed, "replacement", true)
	after(2*time.Minute, "sick")
	after(time.Minute, "")
}
