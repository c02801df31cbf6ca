// Command cqrs is a hotel service that moves from Watermill's cqrs to Seambus in three deployments,
// while it runs on Kafka. It keeps its topic, its consumer group and its offsets.
//
// Start two replicas, and restart one after the other with the next step:
//
//	go run ./examples/watermill/cqrs --brokers localhost:9092 --step 0 --room 101
//
// before.go is the service as it was, and steps.go has what each step changes.
//
// To begin a service of your own, copy examples/service.
package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "modernc.org/sqlite"
)

// The deployments. Each one may run beside the one before it.
const (
	stepWatermill = iota
	stepInbox
	stepOutbox
	stepBus
)

// replica is one process of the service.
type replica struct {
	name    string
	step    int
	db      *sql.DB
	brokers []string
	// topic and group are the names that the service has always had on Kafka.
	topic, group string

	book  func(context.Context, RoomBooked) error // publishes the event
	stops []func() error
}

func (r *replica) start(ctx context.Context) error {
	var parts []func(context.Context) error
	switch r.step {
	case stepWatermill:
		parts = append(parts, r.startEventBus, r.startProcessor)
	case stepInbox:
		parts = append(parts, r.startEventBus, r.startProcessorWithInbox)
	case stepOutbox:
		parts = append(parts, r.startOutbox, r.startProcessorWithInbox)
	case stepBus:
		parts = append(parts, r.startOutbox, r.startBus)
	default:
		return fmt.Errorf("step is %d, want %d to %d", r.step, stepWatermill, stepBus)
	}
	for _, start := range parts {
		if err := start(ctx); err != nil {
			return errors.Join(err, r.stop())
		}
	}
	return nil
}

// background calls run until the replica stops.
func (r *replica) background(ctx context.Context, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	r.stops = append(r.stops, func() error {
		cancel()
		return <-ended
	})
}

// stop stops the parts, the latest one first.
func (r *replica) stop() (err error) {
	for len(r.stops) > 0 {
		last := len(r.stops) - 1
		err = errors.Join(err, r.stops[last]())
		r.stops = r.stops[:last]
	}
	return err
}

func openDB(ctx context.Context, path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(WAL)&_txlock=immediate")
	if err != nil {
		return nil, err
	}
	_, err = db.ExecContext(ctx, `CREATE TABLE IF NOT EXISTS guest_list (room TEXT, night INTEGER, replica TEXT, step INTEGER)`)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// run books a room for one more night each second, until a signal arrives.
func run(r *replica, path string) (err error) {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if r.db, err = openDB(ctx, path); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.stop(), r.db.Close()) }()
	if err := r.start(ctx); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-time.After(time.Second):
			if err := r.book(context.WithoutCancel(ctx), RoomBooked{Room: r.name, Night: now.Unix()}); err != nil {
				return err
			}
		}
	}
}

func main() {
	r := &replica{topic: "example.topic", group: "SubscriberReadModel"}
	brokers := flag.String("brokers", "localhost:9092", "addresses of Kafka, which must have the topic "+r.topic)
	path := flag.String("db", "hotel.db", "SQLite file that the replicas share; the table guest_list has the handled events")
	flag.IntVar(&r.step, "step", stepWatermill, "0: Watermill, 1: with the inbox, 2: with the outbox, 3: on the bus")
	flag.StringVar(&r.name, "room", "101", "the room that this replica books")
	flag.Parse()
	r.brokers = strings.Split(*brokers, ",")
	if err := run(r, *path); err != nil {
		log.Fatal(err)
	}
}
