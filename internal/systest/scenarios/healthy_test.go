package scenarios_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
)

type (
	tripBooked struct {
		Trip      string
		Abandoned bool // it gets no payment, so its deadline runs
	}
	tripPaid  struct{ Trip string }
	reportDue struct{}
)

func (tripBooked) EventType() string      { return "trip.booked" }
func (e tripBooked) PartitionKey() string { return e.Trip }
func (tripPaid) EventType() string        { return "trip.paid" }
func (e tripPaid) PartitionKey() string   { return e.Trip }
func (reportDue) EventType() string       { return "report.due" }
func (reportDue) PartitionKey() string    { return "report" }

var (
	trips        = event.NewTopic("trips", tripBooked{})
	tripPayments = event.NewTopic("trip-payments", tripPaid{})
	reports      = event.NewTopic("reports", reportDue{})
)

func TestAHealthyServiceLooksHealthy(t *testing.T) {
	scenario{
		title: "A healthy service with traffic, a saga and a schedule: `status` exits with 0, `/readyz` says ok, and nothing is logged above info.",
		yaml: `
schedules: {report: {}}
subscriptions: {trips/travel: {}, trip-payments/travel: {}, travel-deadlines/travel: {}, reports/office: {}}`,
		slow: []string{"SQS", "SNS"},
		service: func(s *service) error {
			box := s.Outbox("default")
			box.Every("report", "@every 2s", time.UTC, reports, func(time.Time) event.Event { return reportDue{} })
			bus.Handle(s.Bus(), reports, "office", func(ctx context.Context, _ reportDue) error { return noteResult(ctx, "report") })
			return travel().Register(s.Bus(), box)
		},
		test: func(t *testing.T, w *world) {
			w.create()
			w.exec(`CREATE TABLE results (kind text)`)
			results := func(kind string) int { return w.count(`SELECT count(*) FROM results WHERE kind = $1`, kind) }
			processes := []*process{w.start("a"), w.start("b")}
			w.awaitCounts()

			if w.broker == "RabbitMQ" {
				w.bookUntilRabbitMQCountsATrip()
				w.mustCommand("status")
			}

			booked, paidEarly := 0, results("paid")
			bookAndLook := func() {
				for range 3 {
					booked++
					trip := tripBooked{fmt.Sprint(booked), booked%10 == 1}
					w.record(trips, trip)
					if !trip.Abandoned {
						w.record(tripPayments, tripPaid{trip.Trip})
					}
					await.Work(rand.N(600 * time.Millisecond))
				}
				w.mustCommand("status")
				for _, p := range processes {
					w.wantHealthy(p)
				}
			}
			// Ten reports take 20 seconds, in which RabbitMQ renews its counts several times.
			w.await("ten reports are written", func() bool { bookAndLook(); return results("report") >= 10 })
			// If the count is never zero, a deadline waits for about 90 seconds.
			w.awaitDeadline("a trip is paid, and a deadline has run", func() bool { bookAndLook(); return results("cancelled") > 0 && results("paid") > paidEarly })

			stop(processes...)
			for _, p := range processes {
				log := p.logs()
				if w.broker == pubSub { // it has no order and no lag, and must say so
					log = regexp.MustCompile(`.* msg="(transport lacks a guarantee|backlog unknown, deadlines do not wait for it)".*`).ReplaceAllString(log, "")
				}
				if line := firstFinding(warning, log); line != "" {
					t.Errorf("process %s has logged %s", p.name, line)
				}
			}
		},
	}.run(t)
}

// awaitCounts waits until the broker has counted its new queues. RabbitMQ needs five seconds, and
// meanwhile the status takes the lag from the outboxes.
func (w *world) awaitCounts() {
	type queue struct {
		Name     string
		Messages *int
	}
	w.await("the broker has counted its new queues", func() bool {
		var queues []queue
		if w.broker == "RabbitMQ" {
			must(w.t, json.Unmarshal(w.manage(http.MethodGet, "queues/%2F", ""), &queues))
		}
		if slices.ContainsFunc(queues, func(q queue) bool { return strings.HasPrefix(q.Name, w.prefix) && q.Messages == nil }) {
			return false
		}
		out, _ := w.command("status")
		return !strings.Contains(out, "The group's lag is unknown")
	})
}

// bookUntilRabbitMQCountsATrip returns when all trips are paid. For five seconds the broker still counts one.
func (w *world) bookUntilRabbitMQCountsATrip() {
	booked := 0
	w.await("the broker counts a trip", func() bool {
		booked++
		w.record(trips, tripBooked{Trip: fmt.Sprint("early-", booked)})
		w.record(tripPayments, tripPaid{fmt.Sprint("early-", booked)})
		await.Work(150 * time.Millisecond) // the handlers overlap, but the group is not busy
		var queue struct{ Messages int }
		must(w.t, json.Unmarshal(w.manage(http.MethodGet, "queues/%2F/"+w.prefix+"trips_travel", ""), &queue))
		return queue.Messages > 0
	})
	w.await("these trips are paid", func() bool { return w.count(`SELECT count(*) FROM results WHERE kind = 'paid'`) == booked })
}

func travel() saga.Saga[struct{}] {
	type trip = saga.Instance[struct{}]
	return saga.Saga[struct{}]{Name: "travel", Steps: []saga.Step[struct{}]{
		saga.Start(trips, tripBooked.PartitionKey, func(_ context.Context, o *trip, e tripBooked) error {
			await.Work(300 * time.Millisecond)
			if e.Abandoned {
				o.SetDeadline("payment", o.Time().Add(time.Second))
			}
			return nil
		}),
		saga.On(tripPayments, tripPaid.PartitionKey, func(ctx context.Context, o *trip, _ tripPaid) error {
			o.Finish()
			return noteResult(ctx, "paid")
		}),
		saga.OnDeadline("payment", func(ctx context.Context, o *trip) error {
			o.Finish()
			return noteResult(ctx, "cancelled")
		}),
	}}
}

func noteResult(ctx context.Context, kind string) error {
	tx, err := pgxinbox.Tx(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, `INSERT INTO results VALUES ($1)`, kind)
	}
	return err
}
