package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

// The tests of package status check the times, with a virtual clock.
func TestStatusNamesTheCallsOfAReleaseThatHangs(t *testing.T) {
	labels := event.NewTopic("labels", parcelSent{})
	scenario{
		title: "The handler of a bad release hangs: `status` is critical, and names the process and the event.",
		yaml:  "subscriptions: {labels/printing: {timeout: 1s}}",
		service: func(s *service) error {
			bus.Handle(s.Bus(), labels, "printing", func(context.Context, parcelSent) error { select {} })
			return nil
		},
		test: func(t *testing.T, w *world) {
			w.create()
			bad := w.start("bad")
			defer bad.kill()
			var events []event.Event
			for n := range 30 {
				events = append(events, parcelSent{fmt.Sprint(n)})
			}
			w.record(labels, events...)
			// Each command is a process, so wait for the facts first.
			w.await("the process reports that all its slow calls are overdue", func() bool {
				return w.count(`SELECT count(*) FROM seambus_rates WHERE jsonb_path_exists(shares::jsonb, '$.*.member.calls ? (@.overdue > 1 && @.overdue == @.slow)')`) > 0
			})
			out, code := w.command("status")
			for _, want := range []string{"group printing on labels: The group's handlers hang, so no events are being handled.", "on event "} {
				if code != 6 || !strings.Contains(out, want) {
					t.Fatalf("status has exited with %d, and must say %q:\n%s", code, want, out)
				}
			}
			if _, body := bad.readiness(); !strings.Contains(body, "subscription labels/printing") {
				t.Errorf("/readyz says %s", body)
			}
		},
	}.run(t)
}
