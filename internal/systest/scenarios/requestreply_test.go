package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/rpc"
)

type seatWanted struct{ N int }

func (seatWanted) EventType() string    { return "seat.wanted" }
func (seatWanted) PartitionKey() string { return "" }

type seatBooked struct {
	N      int
	Tenant string
}

func (seatBooked) EventType() string    { return "seat.booked" }
func (seatBooked) PartitionKey() string { return "" }

const (
	seatTimeout   = 3 * time.Second
	seatsPerRound = 20
)

func serveSeats(s *service) error {
	bookSeat := rpc.NewMethod[seatWanted, seatBooked](event.NewTopic("seats", seatWanted{}), event.NewTopic("seat-replies", seatBooked{}, rpc.Error{}))
	if strings.HasPrefix(s.name, "responder") {
		return bookSeat.Handle(s.Bus(), s.Outbox("default"), "booking", func(ctx context.Context, q seatWanted) (seatBooked, error) {
			_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO seats VALUES ($1)`, q.N)
			if q.N < 0 {
				err = rpc.Error{Code: "sold_out"}
			}
			return seatBooked{q.N, event.Header(ctx, "tenant")}, err
		})
	}
	client := bookSeat.Client(s.Bus())
	s.routes.HandleFunc("GET /seats/{n}", func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(r.PathValue("n"))
		ctx, cancel := context.WithTimeout(event.WithHeader(r.Context(), "tenant", "acme"), seatTimeout)
		defer cancel()
		switch reply, err := client.Call(ctx, seatWanted{n}); {
		case errors.Is(err, context.DeadlineExceeded):
			fmt.Fprint(w, "timeout")
		case err != nil:
			fmt.Fprint(w, err)
		default:
			fmt.Fprint(w, reply.N, " for ", reply.Tenant)
		}
	})
	return nil
}

// seatLoad makes calls in rounds, and counts their timeouts.
type seatLoad struct {
	w     *world
	calls int
}

// round returns how many of its concurrent calls timed out. during runs while they are in flight.
func (l *seatLoad) round(during func(), callers ...*process) int {
	var timeouts atomic.Int64
	var calls sync.WaitGroup
	for range seatsPerRound {
		l.calls++
		n := l.calls
		calls.Go(func() {
			_, got := callers[n%len(callers)].get(fmt.Sprint("/seats/", n))
			if got == "timeout" {
				timeouts.Add(1)
			} else if got != fmt.Sprint(n, " for acme") {
				l.w.t.Errorf("call %d returned %q", n, got)
			} else if rows := l.w.count(`SELECT count(*) FROM seats WHERE n = $1`, n); rows != 1 {
				l.w.t.Errorf("call %d succeeded, and its work was committed %d times", n, rows)
			}
		})
	}
	during()
	calls.Wait()
	return int(timeouts.Load())
}

// untilRecovered runs event during the first round, and continues until five rounds in a row have no
// timeout. It describes the timeouts.
func (l *seatLoad) untilRecovered(event func(), callers ...*process) string {
	elapsed, once := startStopwatch(), sync.OnceFunc(event)
	var lasted time.Duration
	var timeouts, rounds, clean int
	l.w.await("all calls succeed", func() bool {
		rounds, clean = rounds+1, clean+1
		if n := l.round(once, callers...); n > 0 {
			timeouts, clean, lasted = timeouts+n, 0, elapsed()
		}
		return clean == 5
	})
	if timeouts == 0 {
		return "no timeouts"
	}
	return fmt.Sprintf("%d%% time out for %.0f s", 100*timeouts/((rounds-clean)*seatsPerRound), lasted.Seconds())
}

func TestRequestsAreAnsweredAgainAfterReplicasAreKilled(t *testing.T) {
	scenario{
		title: "Two replicas call a method of two others, and one of each is killed. Every reply belongs to its call, and commits with its work.",
		yaml: "{subscriptions: {seats/booking: {}}, watch: [seat-replies], propagate_headers: [tenant], defaults: {any_order: true}, " +
			"outboxes: {default: {database: main, retention: 1h}}}",
		slow:    []string{"sql", "Kafka", "NATS", "RabbitMQ", "SQS", "SNS", pubSub},
		service: serveSeats,
		test: func(t *testing.T, w *world) {
			if w.broker == "SQS" { // each side also needs the other's queue
				w.transport["queues"] = settings{"seats/booking": settings{}, "seat-replies/shop-watch": settings{}}
			}
			w.create()
			w.exec(`CREATE TABLE seats (n integer)`)
			w.configure("{watch: null}")
			responder := w.start("responder-a")
			w.start("responder-b")
			w.configure("{watch: [seat-replies], subscriptions: null, outboxes: null}")
			a, b := w.start("caller-a"), w.start("caller-b")
			load := &seatLoad{w: w}
			load.untilRecovered(func() {}, a, b) // the groups have rebalanced
			w.await("the responder's error arrives", func() bool { _, got := a.get("/seats/-1"); return strings.Contains(got, "sold_out") })

			w.figures = "killed caller: " + load.untilRecovered(b.kill, a)
			w.figures += "; killed responder: " + load.untilRecovered(responder.kill, a)
			t.Log(w.figures)

			w.wantNoDeadLetter()
			if n := w.count(`SELECT count(*) - count(DISTINCT n) FILTER (WHERE n > 0) FROM seats`); n != 0 {
				t.Errorf("%d rows were committed twice, or by a request that failed", n)
			}
			const unmatched = `SELECT (SELECT count(*) FROM seats) - count(*) FROM seambus_outbox WHERE type = 'seat.booked' AND metadata LIKE '%acme%'`
			if n := w.count(unmatched); n != 0 {
				t.Errorf("the committed requests and the replies with their tenant differ by %d", n)
			}
		},
	}.run(t)
}
