package inbox_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
)

// A decoder refuses the broker's copy of an event, so its letter has no source. The copy in the history has one.
func TestDiscardOfAnUnreadableMessageAlsoEndsItsCopyInABackfill(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"k", ""} {
		for _, early := range []bool{true, false} {
			t.Run(fmt.Sprintf("key %q, before the copy is parked %v", key, early), func(t *testing.T) {
				onEach(t, func(t *testing.T, b *bundle) {
					copied, other := keyed("e1", key), keyed("e1", "other key")
					other.Source, other.Data = "other", []byte("{}")
					discard := func() {
						unreadable := dead(copied, time.Now())
						unreadable.Source = ""
						put(t, b.in, unreadable)
						_, err := b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Group: group, ID: "e1"}, By: "ada", Why: "test", Erase: true})
						must(t, err)
					}
					_, err := b.in.Backfill(t.Context(), inbox.Backfill{
						Group: group, Topic: "orders", Progress: b.subscribe(t),
						History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
							if early {
								discard()
							}
							return past(copied, other, keyed("e2", key))(ctx, after, add)
						},
					})
					if must(t, err); !early {
						discard()
					}
					var waiting []string
					for _, p := range parked(t, b.in, inbox.Filter{State: inbox.StateReady}) {
						waiting = append(waiting, p.Source+"/"+p.ID)
					}
					if got := fmt.Sprint(waiting); got != "[other/e1 shop/e2]" {
						t.Errorf("%s wait, want only the other events", got)
					}
					b.replaying(t, new(order).handle)
					b.await(t, 0, `SELECT count(*) FROM seambus_held`)
				})
			})
		}
	}
}

// The letter does not say which source it is from, and sources may use the same ids.
func TestBackfillSkipsNoEventOfAnotherSourceWithoutARecord(t *testing.T) {
	t.Parallel()
	for erase, want := range map[bool]string{false: "skip shop, parked other", true: "skip shop, skip other"} {
		t.Run(fmt.Sprint("erased ", erase), func(t *testing.T) {
			onEach(t, func(t *testing.T, b *bundle) {
				copied, other := keyed("e1", "k"), keyed("e1", "k")
				copied.Data, other.Source, other.Data = []byte("[]"), "other", []byte("{}")
				unreadable := dead(copied, time.Now())
				unreadable.Source = ""
				_, err := b.in.Backfill(t.Context(), inbox.Backfill{
					Group: group, Topic: "orders", Progress: b.subscribe(t),
					History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
						put(t, b.in, unreadable)
						_, err := b.in.Discard(ctx, inbox.Order{Filter: inbox.Filter{Group: group, ID: "e1"}, By: "ada", Why: "test", Erase: erase})
						must(t, err)
						return past(copied, other)(ctx, after, add)
					},
				})
				must(t, err)
				audits, err := b.in.Audits(t.Context(), 0, 10)
				must(t, err)
				var got []string
				for _, a := range audits[1:] {
					got = append(got, a.Action+" "+a.Source)
				}
				for _, p := range parked(t, b.in, inbox.Filter{State: inbox.StateReady}) {
					got = append(got, "parked "+p.Source)
				}
				if strings.Join(got, ", ") != want {
					t.Errorf("the records are %q, want %q", got, want)
				}
			})
		})
	}
}
