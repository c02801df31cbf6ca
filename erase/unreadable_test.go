package erase_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// The letter of an unreadable message gets a second id if another source has taken the first.
func TestLettersWithASecondIDAreErased(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing", bus.WithDecoder(func(*message.Message) (*event.Envelope, error) { return nil, errDead }))
		refuse := func(source, id, key, data string) { // no outbox or log has these messages
			e := event.Envelope{ID: id, Source: source, Type: "moved", PartitionKey: key, Data: []byte(`"` + data + `"`)}
			s.must(s.in.Put(t.Context(), &event.DeadLetter{Message: e.Message(), Group: "billing", Topic: "customers", ID: id, Key: key}))
		}
		refuse("north", "a1", "z", "")
		refuse("north", "b1", "y", "")
		s.record("a1")
		refuse("south", "b1", "x", address)
		s.awaitRows(s.billing, `SELECT count(*) FROM seambus_parked WHERE state = 'dead'`, "4")
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state < 3`, "") // the group may be faster than the relay's mark

		s.did(s.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Key: "a"}, By: "bob", Why: quote}))
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "")
		refuse("west", "b1", "w", address)
		third := consume.ForeignID("b1", []byte("west"))
		s.erase(erase.Order{IDs: []string{third}, Unhandled: true}, third, "") // not the other suffixes of b1
		all := []string{"b1", consume.ForeignID("b1", []byte("south")), third}
		slices.Sort(all)
		s.erase(erase.Order{IDs: []string{"b1"}, Unhandled: true}, strings.Join(all, " "), "")
		s.wantNothingIn(s.shop, s.billing)
		s.awaitParked("a1:dead")
	})
}
