package erase_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/payload"
)

type unlistable struct{ payload.Bucket }

func (unlistable) List(context.Context, string, func(string) error) error { return errors.New("503") }

func TestObjectsAreDeletedUnlessAGroupStillNeedsThem(t *testing.T) {
	t.Parallel()
	s, bucket := newScene(t, dialecttest.SQLite(t)), new(claimcheck.Memory)
	store := bus.WithPayloadStore(payload.Store{Bucket: bucket})
	b, err := bus.New(s.log, store, bus.WithInbox(s.in))
	s.must(err)
	bus.Handle(b, customers, "billing", func(context.Context, moved) error { return nil })
	stop, text := s.start(b.Run), strings.Repeat("x", 1<<20)
	s.must(b.Publish(t.Context(), customers, moved{Name: "a1", Address: text}, moved{Name: "b1", Address: text}))
	s.awaitRows(s.billing, `SELECT event_id FROM seambus_inbox`, "a1 b1")
	stop()
	s.must(b.Publish(t.Context(), customers, moved{Name: "a2", Address: text}))

	run := func(bucket payload.Bucket, o erase.Order) *erase.Report {
		services := s.services()
		services[0].Payloads, services[1].Payloads, o.Keys = bucket, bucket, []string{"a"}
		r, err := erase.Events(t.Context(), services, signed(o))
		s.must(err)
		return r
	}
	if r := run(unlistable{}, erase.Order{}); r.Complete || !strings.Contains(strings.Join(r.Doubts, ""), "payload store") {
		t.Errorf("while the store is down, the report is %+v", r)
	}
	if r := run(bucket, erase.Order{}); with(r, erase.Kept) != "a2" || len(bucket.Names()) != 2 {
		t.Errorf("the store contains %v after %+v", bucket.Names(), r)
	}
	r := run(bucket, erase.Order{Unhandled: true})
	if names := bucket.Names(); !r.Complete || len(names) != 1 || !strings.HasPrefix(names[0], claimcheck.PrefixOf("b1")) {
		t.Errorf("the store contains %v after %+v", names, r)
	}
}
