package scenarios_test

import (
	"context"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
)

func TestOthersTakeOverFromAProcessWhoseLoginIsRefused(t *testing.T) {
	scenario{
		title: "The database refuses the login of one process, which gets ten requests a second. The other process handles all events, and repeats no call. " +
			"Then they change roles, twice.",
		yaml: `
defaults: {concurrency: 4, timeout: 1h, retry: {max_attempts: 1}}
subscriptions: {labels/shipping: {}}`,
		slow:  []string{"sql", "Kafka", "NATS", "RabbitMQ", "SQS", "SNS"},
		needs: "a handover",
		service: func(s *service) error {
			s.routes.HandleFunc("/price", func(w http.ResponseWriter, r *http.Request) {
				if _, err := s.pool.Exec(r.Context(), `SELECT 1`); err != nil {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})
			// With two topics, Kafka may give each process both partitions of one.
			bus.Subscribe(s.Bus(), labels, "shipping", bus.Call(buyLabel, s.storeWithShipper(labels)))
			return nil
		},
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, withPartitions(2)[w.broker])
			w.create()
			s, refusing := newShipping(w, []*event.Topic{labels}), refuseLogins(t)
			a, b := w.startWithOwnRoute("a"), w.startWithOwnRoute("b")
			for _, sick := range []*process{a, b, a} {
				s.awaitShares()
				ctx, endRequests := context.WithCancel(t.Context())
				var requests sync.WaitGroup
				requests.Go(func() {
					for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
						requests.Go(func() { sick.get("/price") })
					}
				})
				logged := len(sick.logs())
				sick.database.Cut()
				sick.database.Redirect(t, dialect.Postgres, refusing)
				sick.database.Restore()
				if repeated := s.finish(s.order(12)); repeated > 0 {
					t.Errorf("the handover of process %s has repeated %d calls", sick.name, repeated)
				}
				w.await("process "+sick.name+" is on standby", func() bool { return strings.Contains(sick.logs()[logged:], onStandby) })
				if n := strings.Count(sick.logs()[logged:], "database available again"); n > 0 {
					t.Errorf("process %s has logged %d times that its database is available", sick.name, n)
				}
				sick.database.Redirect(t, dialect.Postgres, w.database.DSN)
				w.await("the standby is over", func() bool { return strings.Contains(sick.logs()[logged:], "standby is over") })
				endRequests()
				requests.Wait()
				w.awaitReady(sick)
			}
			a.kill() // so that the count is final
			b.kill()
			wantLabels(w, s.ordered)
		},
	}.run(t)
}

// refuseLogins returns the URL of a PostgreSQL that knows no password. It answers as slowly as a server with
// TLS and SCRAM, so a busy process nearly always has a login under way.
func refuseLogins(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				client := pgproto3.NewBackend(conn, conn)
				if _, err := client.ReceiveStartupMessage(); err == nil {
					<-time.After(30 * time.Millisecond)
					client.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: "password authentication failed"})
					_ = client.Flush() // the client may have given up
				}
			}()
		}
	}()
	return "postgres://" + l.Addr().String()
}
