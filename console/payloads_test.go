package console_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

type scanUploaded struct{ Text string }

func (scanUploaded) EventType() string    { return "scan.uploaded" }
func (scanUploaded) EventID() string      { return "scan-1" }
func (scanUploaded) PartitionKey() string { return "41" }

func TestEventPageShowsTheLargePayloadOfADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		scans, bucket, text := event.NewTopic("scans", scanUploaded{}), new(claimcheck.Memory), strings.Repeat("page ", 1000)
		k := bustest.New(t, bustest.WithTransport(memory.WithLimits(transport.Limits{MessageBytes: 2000})),
			bustest.WithBus(bus.WithPayloadStore(payload.Store{Bucket: bucket})))
		bus.Handle(k.Bus(), scans, "archive", func(context.Context, scanUploaded) error { return bus.Permanent(errors.New("bug")) })
		k.Start()
		k.Publish(scans, scanUploaded{text}) // without the outbox, whose copy the page would show too
		k.Settle()
		if n := len(bucket.Names()); n != 1 {
			t.Fatalf("the store contains %d objects, want 1", n)
		}
		s := newSiteOn(t, k.DB())
		page := s.get(http.StatusOK, "event?id=scan-1&payload=1")
		if s.has(page, "dead-lettered", text); strings.Contains(page, "offloaded-payload") {
			t.Errorf("the page shows the reference:\n%s", page)
		}
	})
}
