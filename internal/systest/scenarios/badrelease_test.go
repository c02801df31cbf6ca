package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

// So many keys fail that the process takes it for an outage, and leaves the events on the broker. The
// tests of package status check the times, with a virtual clock.
func TestStatusNamesTheErrorOfABadRelease(t *testing.T) {
	parcels := event.NewTopic("parcels", parcelSent{})
	scenario{
		title: "A bad release fails on each event: `status` is critical and names the error, until the fix runs.",
		yaml:  "subscriptions: {parcels/tracking: {}}",
		service: func(s *service) error {
			bus.Handle(s.Bus(), parcels, "tracking", func(_ context.Context, e parcelSent) error {
				if s.name == "bad" {
					return fmt.Errorf("no carrier for parcel %s", e.Parcel)
				}
				return nil
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			if w.scheme == "sqs" { // SQS may give messages to a receive call that the stop has cancelled
				w.transport["long_poll"] = "1s"
			}
			w.create()
			bad := w.start("bad")
			var events []event.Event
			for n := range 30 {
				events = append(events, parcelSent{fmt.Sprint(n)})
			}
			w.record(parcels, events...)
			// Each command is a process, so wait for the facts first.
			w.await("the failures are six seconds old", func() bool {
				return w.count(`SELECT count(*) FROM seambus_rates, jsonb_path_query(shares::jsonb, '$.*.causes[*].first') first
WHERE (first #>> '{}')::timestamptz < now() - interval '6 seconds'`) > 0
			})
			out, code := w.command("status")
			for _, want := range []string{"group tracking on parcels: The group is failing, and handles no events.", "events have failed since 20", "no carrier for parcel …"} {
				if code != 6 || !strings.Contains(out, want) {
					t.Fatalf("status has exited with %d, and must say %q:\n%s", code, want, out)
				}
			}

			stop(bad)
			w.start("fixed")
			w.await("the problem ends", func() bool {
				out, _ := w.command("status", "--json")
				return strings.Contains(out, `"failing": {`) && !strings.Contains(out, "no carrier")
			})
		},
	}.run(t)
}
