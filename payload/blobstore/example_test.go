package blobstore_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/payload/blobstore"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

type PageScanned struct{ Image []byte }

func (PageScanned) EventType() string    { return "page.scanned" }
func (PageScanned) PartitionKey() string { return "" }

// A bus that is assembled in code sends an event that is larger than its broker's limit.
func ExampleOpen() {
	ctx := context.Background()
	dir, _ := os.MkdirTemp("", "payloads")
	defer os.RemoveAll(dir)
	bucket, err := blobstore.Open(ctx, "file://"+dir)
	if err != nil {
		log.Fatal(err)
	}
	defer bucket.Close()

	broker := memory.New(memory.WithLimits(transport.Limits{MessageBytes: 64 << 10}))
	defer broker.Close()
	b, err := bus.New(broker, bus.WithPayloadStore(payload.Store{Bucket: bucket, Service: "scanner"}))
	if err != nil {
		log.Fatal(err)
	}
	pages, sizes := event.NewTopic("pages", PageScanned{}), make(chan int, 1)
	bus.Handle(b, pages, "archive", func(_ context.Context, e PageScanned) error {
		sizes <- len(e.Image)
		return nil
	})
	go b.Run(ctx)
	defer b.Shutdown(ctx)
	<-b.Ready()

	if err := b.Publish(ctx, pages, PageScanned{Image: make([]byte, 100_000)}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("received", <-sizes, "bytes")
	// Output: received 100000 bytes
}
