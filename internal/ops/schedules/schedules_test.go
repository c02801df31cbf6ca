package schedules_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/schedules"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// report has another key at each time, so its ids have different digests.
type report struct{ Due time.Time }

func (report) EventType() string      { return "report.due" }
func (r report) PartitionKey() string { return r.Due.Format(time.RFC3339) }

var (
	reports = event.NewTopic("reports", report{})
	zone    = time.FixedZone("UTC", 0)
)

// shop is a service with the schedule "report".
type shop struct {
	*testing.T

	db       *sql.DB
	rule     string
	services []fleet.Service
}

func newShop(t *testing.T, d dialecttest.Database, rule string) *shop {
	t.Helper()
	s := &shop{T: t, db: d.Migrated(t, dialect.SetOutbox, dialect.SetRecurring), rule: rule}
	op, err := outbox.NewOperator(s.db)
	s.must(err)
	s.services = []fleet.Service{fleet.Of("", nil, op)}
	s.must(outboxlink.Of(s.box()).RecordDue(t.Context(), 0)) // the first start
	return s
}

func inVirtualTime(t *testing.T, fn func(s *shop)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { fn(newShop(t, dialecttest.SQLite(t), "@hourly")) })
}

func (s *shop) must(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *shop) box(opts ...outbox.Option) *outbox.Outbox {
	broker := memory.New()
	s.Cleanup(func() { _ = broker.Close() })
	box, err := outbox.New(s.db, broker, append(opts, outbox.WithSource("shop"))...)
	s.must(err)
	box.Every("report", s.rule, zone, reports, func(due time.Time) event.Event { return report{due} })
	return box
}

func (s *shop) start(opts ...outbox.Option) (stop func()) {
	box := s.box(opts...)
	ctx, cancel := context.WithCancel(s.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := box.RunSchedules(ctx); err != nil {
			s.Error(err)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	s.Cleanup(stop)
	return stop
}

func (s *shop) schedule() *schedules.Schedule {
	s.Helper()
	all, err := schedules.All(s.Context(), s.services)
	if s.must(err); len(all) != 1 {
		s.Fatalf("the schedules are %+v, want one", all)
	}
	return &all[0]
}

func (s *shop) run(o schedules.Order, wantRepeated bool) string {
	s.Helper()
	id, repeated, err := s.schedule().Run(s.Context(), o)
	if s.must(err); repeated != wantRepeated {
		s.Fatalf("%+v: repeated is %t", o, repeated)
	}
	return id
}

func (s *shop) rows() []outbox.Row {
	rows, err := s.services[0].Outboxes[0].Rows(s.Context(), outbox.Filter{Limit: 100, Payload: true})
	s.must(err)
	return rows
}

func (s *shop) pass(d time.Duration) {
	await.Virtual(d)
	synctest.Wait()
}

func (s *shop) wantEvents(want string) {
	s.Helper()
	var got []string
	rows := s.rows()
	for i := range rows {
		var r report
		s.must(json.Unmarshal(rows[i].Payload, &r))
		got = append(got, r.Due.Format("15:04"))
	}
	if strings.Join(got, " ") != want {
		s.Fatalf("the events have the times %q, want %q", got, want)
	}
}

func (s *shop) latest() schedules.History {
	h, err := s.schedule().Latest(s.Context(), s.services)
	s.must(err)
	return h
}

func TestConcurrentOrdersAndProcessesGiveOneEvent(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newShop(t, d, "0 0 29 2 *")
		before := s.schedule()
		ids := make([]string, 8)
		var wg sync.WaitGroup
		for i := range ids {
			wg.Go(func() {
				var err error
				if ids[i], _, err = before.Run(t.Context(), schedules.Order{By: fmt.Sprint("ann", i/2), Why: "prices €"}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		stops := []func(){s.start(), s.start(), s.start()}
		await.That(t, "the event is recorded", func() bool { return len(s.rows()) > 0 })
		for _, stop := range stops {
			stop()
		}
		if rows := s.rows(); len(rows) != 1 || len(slices.Compact(slices.Concat(ids, []string{rows[0].ID}))) != 1 {
			t.Errorf("the orders got the ids %q, and the outbox has %+v", ids, rows)
		}
		notes, err := before.Box.Audit(t.Context(), 0, 100)
		s.must(err)
		operators, events := map[string]bool{}, int64(0)
		for _, n := range notes {
			operators[n.By], events = n.Action == "run" && n.ID == ids[0], events+n.Rows
		}
		if len(operators) != 4 || !operators["ann0"] || events != 1 {
			t.Errorf("the audit has %+v, want four operators and one event", notes)
		}
		if after := s.schedule(); after.Schedule != before.Schedule {
			t.Errorf("the schedule has changed from %+v to %+v", before.Schedule, after.Schedule)
		}
		if all := s.latest().Occurrences; len(all) != 1 || all[0].Event == nil || all[0].Why != "prices €" {
			t.Errorf("the latest events are %+v", all)
		}
	})
}

func TestProcessThatAlreadyRunsServesARequest(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newShop(t, d, "0 0 29 2 *")
		s.start()
		for n := 1; n <= 2; n++ { // the first one shows that the process has started
			s.run(schedules.Order{By: "ann", Why: fmt.Sprint(n)}, false)
			await.That(t, "the event is recorded", func() bool { return len(s.rows()) == n })
			_, err := s.db.Exec(`UPDATE seambus_outbox_recurring SET done_at = done_at - 61000000 WHERE rule = 'recorded'`)
			s.must(err)
		}
	})
}

func TestRepeatedOrderGetsTheEventOfTheFirst(t *testing.T) {
	inVirtualTime(t, func(s *shop) {
		s.start()
		ann, bob := schedules.Order{By: "ann", Why: "prices"}, schedules.Order{By: "bob", Why: "taxes"}
		first := s.run(ann, false)
		s.pass(30 * time.Second)
		s.run(bob, true)
		s.pass(10 * time.Minute)
		s.run(schedules.Order{By: "eve", Why: "an old page", Seen: new("")}, true)
		s.run(schedules.Order{By: "ann", Why: "again", Seen: new(s.latest().Seen)}, false)
		s.pass(10 * time.Minute)
		if a, b := s.run(ann, true), s.run(bob, true); a != first || b != first {
			s.Errorf("after lost answers the ids are %s and %s, want %s", a, b, first)
		}
		s.wantEvents("00:00 00:10")
		s.pass(time.Hour)
		s.run(ann, false)
		s.pass(time.Hour)
		s.wantEvents("00:00 00:10 01:00 01:20 02:00")
	})
}

func TestRequestWaitsForAProcessAndExpires(t *testing.T) {
	inVirtualTime(t, func(s *shop) {
		s.run(schedules.Order{By: "ann", Why: "prices"}, false)
		s.pass(20 * time.Minute)
		s.run(schedules.Order{By: "bob", Why: "nothing happens"}, true)
		if o := s.latest().Occurrences[0]; !o.Waits || !strings.Contains(o.Text, "has the schedule enabled") {
			s.Errorf("without a process the request is %+v", o)
		}
		stop := s.start()
		synctest.Wait()
		stop()
		s.wantEvents("00:00")

		s.run(schedules.Order{By: "ann", Why: "taxes"}, false)
		s.pass(time.Hour)
		s.start()
		s.pass(time.Minute)
		s.wantEvents("00:00 01:00")
		if o := s.latest().Occurrences[1]; o.Waits || !strings.HasPrefix(o.Text, "Expired") {
			s.Errorf("after an hour the request is %+v", o)
		}
	})
}

func TestScheduleThatIsOffDoesNotRun(t *testing.T) {
	inVirtualTime(t, func(s *shop) {
		s.run(schedules.Order{By: "ann", Why: "before it is off"}, false)
		s.start(outbox.WithSchedule("report", outbox.ScheduleOff, nil))
		s.pass(time.Minute)
		s.wantEvents("")
		if _, _, err := s.schedule().Run(s.Context(), schedules.Order{By: "ann", Why: "prices"}); !errors.Is(err, schedules.ErrOff) {
			s.Errorf("Run returns %v", err)
		}
	})
}

func TestLatestHasRegularAndRequestedEvents(t *testing.T) {
	inVirtualTime(t, func(s *shop) {
		s.start()
		s.pass(11*time.Hour + 30*time.Minute)
		s.run(schedules.Order{By: "ann", Why: "prices"}, false)
		s.pass(2 * time.Hour)
		_, err := s.db.Exec(`UPDATE seambus_outbox SET event_id = ? WHERE partition_key = '2000-01-01T12:00:00Z'`,
			event.DeriveID("schedule", "shop", "report", "2000-01-01T12:00:00Z")) // the id that old rows have
		s.must(err)
		var got []string
		for _, o := range s.latest().Occurrences {
			if o.Event == nil || o.Event.Key != o.Time.Format(time.RFC3339) {
				s.Errorf("%+v has the wrong event", o)
			}
			got = append(got, o.Time.Format("15:04")+o.By)
		}
		if want := "13:00 12:00 11:30ann 11:00 10:00 09:00 08:00 07:00 06:00 05:00 04:00"; strings.Join(got, " ") != want {
			s.Errorf("the latest events are %q, want %q", got, want)
		}
	})
}
