package scenarios_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/payload/blobstore"
)

type contractScanned struct {
	Customer string
	N        int
	Scan     string
}

func (contractScanned) EventType() string      { return "contract.scanned" }
func (e contractScanned) PartitionKey() string { return e.Customer }
func (e contractScanned) EventID() string      { return fmt.Sprint(e.Customer, e.N) }

// newScan makes every second event larger than the limit of any broker.
func newScan(customer string, n int) contractScanned {
	sum := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, customer, n)))
	return contractScanned{customer, n, strings.Repeat(sum, 1+n%2*20_000)}
}

func TestLargePayloadsSurviveAKill(t *testing.T) {
	contracts := event.NewTopic("contracts", contractScanned{})
	scenario{
		title: "Events are larger than the broker's limit, and a process is killed while it handles one. All arrive whole, once and in order. " +
			"A dead letter is redriven after its object was deleted.",
		yaml:    "{subscriptions: {contracts/archive: {}}}",
		needs:   "order",
		slow:    []string{"Kafka", "SQS"},
		options: []config.Option{config.WithPayloadDriver(blobstore.Open)},
		service: func(s *service) error {
			bus.Handle(s.Bus(), contracts, "archive", func(ctx context.Context, e contractScanned) error {
				var calls int
				if _, err := s.pool.Exec(ctx, `INSERT INTO calls VALUES ($1)`, e.EventID()); err != nil {
					return err
				}
				if err := s.pool.QueryRow(ctx, `SELECT count(*) FROM calls WHERE id = $1`, e.EventID()).Scan(&calls); err != nil {
					return err
				}
				switch {
				case s.name == "a" && e.EventID() == "ann3":
					<-ctx.Done()
					return ctx.Err()
				case e.EventID() == "eve1" && calls == 1:
					return bus.Permanent(errors.New("the archive is full"))
				}
				_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO archive (customer, n, whole) VALUES ($1, $2, $3)`, e.Customer, e.N, e == newScan(e.Customer, e.N))
				return err
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			dir := t.TempDir()
			w.file["payloads"] = settings{"url": "file://" + dir}
			w.create()
			w.exec(`CREATE TABLE calls (id text); CREATE TABLE archive (seq serial, customer text, n integer, whole boolean)`)
			a := w.start("a")
			for n := 1; n <= 6; n++ {
				w.record(contracts, newScan("ann", n), newScan("bob", n))
			}
			w.await("process a handles a large event", func() bool { return w.count(`SELECT count(*) FROM calls WHERE id = 'ann3'`) > 0 })
			a.kill()
			w.start("b")
			w.record(contracts, newScan("eve", 1))
			w.await("the other events are archived", func() bool {
				return w.count(`SELECT count(*) FROM archive`) >= 12 && w.count(`SELECT count(*) FROM seambus_parked WHERE state = 'dead'`) == 1
			})
			must(t, os.RemoveAll(filepath.Join(dir, "seambus")))
			w.mustCommand("deadletter", "redrive", "--id", "eve1", "--by", "ann", "--why", "the archive has room")
			w.await("the dead letter is archived", func() bool { return w.count(`SELECT count(*) FROM archive WHERE customer = 'eve'`) == 1 })
			const inPlace = `SELECT count(*) FROM (SELECT n, whole, row_number() OVER (PARTITION BY customer ORDER BY seq) AS place FROM archive) a
WHERE whole AND n = place`
			if all, right := w.count(`SELECT count(*) FROM archive`), w.count(inPlace); all != 13 || right != 13 {
				t.Errorf("the archive has %d rows, of which %d are whole and in order, want 13", all, right)
			}
		},
	}.run(t)
}
