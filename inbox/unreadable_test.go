package inbox_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/header"
)

// e1From returns an event with the id e1.
func e1From(source, key string) event.Envelope {
	e := keyed("e1", key)
	e.Source = source
	return e
}

// refuse stores the letter of a message that a decoder cannot read. It has no source.
func (b *bundle) refuse(t *testing.T, e event.Envelope) {
	t.Helper()
	letter := dead(e, time.Now())
	letter.Source = ""
	put(t, b.in, letter)
}

func (b *bundle) discardAll(t *testing.T, erase bool) {
	t.Helper()
	_, err := b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Group: group}, All: true, By: "ada", Why: "test", Erase: erase})
	must(t, err)
}

// wantTraces checks the parked events with the source in their headers, and the audit's skipped messages.
func (b *bundle) wantTraces(t *testing.T, want string) {
	t.Helper()
	var all []string
	for _, p := range parked(t, b.in, inbox.Filter{}) {
		id := regexp.MustCompile(`#.{16}$`).ReplaceAllString(p.ID, "#")
		all = append(all, p.State+" "+p.Message.Metadata[header.Source]+"/"+id)
	}
	audits, err := b.in.Audits(t.Context(), 0, 100)
	must(t, err)
	for _, a := range audits {
		if a.Action == "skip" {
			all = append(all, "skip "+strings.Split(a.Why, `"`)[1])
		}
	}
	if got := strings.Join(all, ", "); got != want {
		t.Errorf("the inbox has %q, want %q", got, want)
	}
}

// onEachEmpty runs cases one after the other on each database, and empties the tables between them.
func onEachEmpty(t *testing.T, cases map[string]func(*testing.T, *bundle)) {
	t.Helper()
	onEach(t, func(t *testing.T, b *bundle) {
		for name, test := range cases {
			t.Run(name, func(t *testing.T) { test(t, b) })
			for _, table := range []string{"inbox", "parked", "held", "audit", "backfills"} {
				mustExec(t, b.db, `DELETE FROM seambus_`+table)
			}
		}
	})
}

func TestUnreadableMessagesOfTwoSourcesWithOneIDEachLeaveARecord(t *testing.T) {
	cases := make(map[string]func(*testing.T, *bundle))
	for _, c := range []struct{ first, key, want string }{
		{"dead", "k", "dead shop/e1, dead other/e1#"},
		{"dead", "", "dead shop/e1, dead other/e1#"},
		{"discarded", "k", "discarded shop/e1, dead other/e1#"},
		{"erased", "z", "discarded /e1, dead other/e1#, skip shop"},
		{"erased", "k", "discarded /e1, skip other, skip other, skip shop"},
		{"deleted", "z", "dead other/e1#, skip shop"},
		{"deleted", "k", "skip other, skip other, skip shop"},
	} {
		cases[c.first+" "+c.key] = func(t *testing.T, b *bundle) {
			t.Helper()
			b.refuse(t, e1From("shop", "k"))
			if c.first != "dead" {
				b.discardAll(t, c.first == "erased")
			}
			if c.first == "deleted" {
				mustExec(t, b.db, `DELETE FROM seambus_parked`) // as by the retention
			}
			for _, e := range []event.Envelope{e1From("other", c.key), e1From("other", c.key), e1From("shop", "k")} {
				b.refuse(t, e)
			}
			b.wantTraces(t, c.want)
		}
	}
	cases["the second stays discarded without the first"] = func(t *testing.T, b *bundle) {
		t.Helper()
		b.refuse(t, e1From("shop", "k"))
		b.refuse(t, e1From("other", "k"))
		mustExec(t, b.db, `DELETE FROM seambus_parked WHERE event_id = 'e1'`)
		b.discardAll(t, false)
		b.refuse(t, e1From("other", "k"))
		b.wantTraces(t, "discarded other/e1#")
	}
	cases["beside an erased event"] = func(t *testing.T, b *bundle) {
		t.Helper()
		_, err := b.in.Erase(t.Context(), inbox.EraseRequest{Group: group, Topic: "orders", Source: "shop", ID: "e1", Key: "k", Unhandled: true, By: "ada", Why: "test"})
		must(t, err)
		b.refuse(t, e1From("shop", "k"))
		b.refuse(t, e1From("other", "k"))
		b.wantTraces(t, "discarded /e1, skip other")
	}
	cases["a letter without a key stays beside an erased event"] = func(t *testing.T, b *bundle) {
		t.Helper()
		b.refuse(t, e1From("other", ""))
		_, err := b.in.Erase(t.Context(), inbox.EraseRequest{Group: group, Topic: "orders", Source: "shop", ID: "e1", Key: "k", Unhandled: true, By: "ada", Why: "test"})
		must(t, err)
		_, err = b.in.Redrive(t.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
		must(t, err)
		b.refuse(t, e1From("other", ""))
		b.wantTraces(t, "dead other/e1, discarded /e1")
	}
	onEachEmpty(t, cases)
}

// A decoder refuses the broker's copy of an event, so its letter has no source. The copy in the history has one.
func TestDiscardOfAnUnreadableMessageAlsoEndsItsCopyInABackfill(t *testing.T) {
	cases := make(map[string]func(*testing.T, *bundle))
	for _, key := range []string{"k", ""} {
		for _, c := range []struct {
			early, erase bool
			want         string
		}{
			{false, false, "ready other/e1, ready far/e1, discarded shop/e1, discarded second/e1#"},
			{false, true, "ready other/e1, ready far/e1, discarded /e1, discarded /e1#"},
			{true, false, "ready other/e1, ready far/e1, discarded shop/e1, discarded second/e1#"},
			{true, true, "ready far/e1, discarded /e1, discarded /e1#, skip shop, skip other"},
		} {
			cases[fmt.Sprintf("key %q, before the copy is parked %v, erase %v", key, c.early, c.erase)] = func(t *testing.T, b *bundle) {
				t.Helper()
				discard := func() {
					b.refuse(t, e1From("shop", key))
					b.refuse(t, e1From("second", key))
					b.discardAll(t, c.erase)
				}
				_, err := b.in.Backfill(t.Context(), inbox.Backfill{
					Group: group, Topic: "orders", Progress: b.subscribe(t),
					History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
						if c.early {
							discard()
						}
						return past(e1From("shop", key), e1From("second", key), e1From("other", key), e1From("far", "other key"))(ctx, after, add)
					},
				})
				if must(t, err); !c.early {
					discard()
				}
				b.wantTraces(t, c.want)
			}
		}
	}
	onEachEmpty(t, cases)
}

func TestLaterEventsDoNotWaitForTheDelayOfADiscardedCopy(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		_, err := b.in.Delay(deliver(e1From("shop", "k")), time.Hour)
		must(t, err)
		must(t, b.handle(deliver(keyed("e2", "k")), b.effect(t)))
		b.refuse(t, e1From("shop", "k"))
		b.discardAll(t, false)
		b.wantTraces(t, "held shop/e2, discarded shop/e1")
		b.replaying(t, new(order).handle)
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
	})
}
