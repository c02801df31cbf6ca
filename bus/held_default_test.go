package bus_test

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/saga"
)

// note is an event of one key whose id is its name. A name that begins with "bad" fails. If the name
// ends with a digit, noteOf gives the event this version.
type note struct{ Name string }

func (note) EventType() string    { return "note" }
func (note) PartitionKey() string { return "k" }
func (e note) EventID() string    { return e.Name }

type versionedNote struct{ Name string }

func (versionedNote) EventType() string          { return "note.versioned" }
func (versionedNote) PartitionKey() string       { return "k" }
func (e versionedNote) EventID() string          { return e.Name }
func (e versionedNote) AggregateVersion() uint64 { return uint64(e.Name[len(e.Name)-1] - '0') }

var notes = event.NewTopic("notes", note{}, versionedNote{})

func notesOf(names string) (all []event.Event) {
	for name := range strings.FieldsSeq(names) {
		if _, err := strconv.Atoi(name[len(name)-1:]); err == nil {
			all = append(all, versionedNote{name})
		} else {
			all = append(all, note{name})
		}
	}
	return all
}

// handleNotes lets the bad notes fail with the given error.
func handleNotes(b *bus.Bus, failure error, opts ...bus.SubscribeOption) {
	handle := func(name string) error {
		if strings.HasPrefix(name, "bad") {
			return failure
		}
		return nil
	}
	bus.Subscribe(b, notes, "reader", append(opts,
		bus.On(func(_ context.Context, e note) error { return handle(e.Name) }),
		bus.On(func(_ context.Context, e versionedNote) error { return handle(e.Name) }))...)
}

// keptNotes returns an error unless the inbox keeps these notes. The others were handled.
func keptNotes(ctx context.Context, in *inbox.Inbox, want string) error {
	var kept []string
	for _, state := range []string{"", inbox.StateStale} {
		all, err := in.Parked(ctx, inbox.Filter{State: state})
		if err != nil {
			return err
		}
		for i := range all {
			if all[i].Holds {
				all[i].State = "holds"
			}
			kept = append(kept, all[i].ID+":"+all[i].State)
		}
	}
	if got := strings.Join(kept, " "); got != want {
		return fmt.Errorf("the inbox keeps %q, want %q", got, want)
	}
	return nil
}

func TestWhichEventsPassADeadLetter(t *testing.T) {
	t.Parallel()
	versionInBody := bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
		env, err := event.FromMessage(msg)
		if err == nil {
			env.Version, env.HasVersion = uint64(len(env.ID)), true
		}
		return env, err
	})
	cases := map[string]struct {
		option       bus.SubscribeOption
		events, want string
	}{
		"no versions":                   {nil, "a bad b c", "bad:holds b:held c:held"},
		"higher versions":               {nil, "a1 bad2 b3 c4", "bad2:dead"},
		"equal and lower version":       {nil, "bad2 a2 b1", "bad2:holds a2:held b1:held"},
		"higher behind lower versions":  {nil, "bad2 a2 b1 c3 d", "bad2:dead a2:stale b1:stale"},
		"event without a version":       {nil, "bad2 a b3", "bad2:holds a:held b3:held"},
		"letter without a version":      {nil, "bad a1", "bad:holds a1:held"},
		"the higher version fails too":  {nil, "bad2 a2 bad3 b", "bad2:dead bad3:holds a2:held b:held"},
		"two letters are replaced":      {nil, "bad2 bad3 a4", "bad2:dead bad3:dead"},
		"versions from a decoder":       {versionInBody, "bad longer", "bad:dead"},
		"hold by name":                  {bus.WithOnDead(bus.HoldKey), "bad2 a3", "bad2:holds a3:held"},
		"pass by name":                  {bus.WithOnDead(bus.PassKey), "bad a", "bad:dead"},
		"any order":                     {bus.WithAnyOrder(), "bad a", "bad:dead"},
		"another store for the letters": {bus.WithDeadLetters(new(letters)), "bad a", ""},
	}
	// After a retry, the later events already wait in the inbox when the letter is written.
	for when, failure := range map[string]error{"at once": bus.Permanent(errNoStock), "after a retry": errNoStock} {
		for name, c := range cases {
			t.Run(when+"/"+name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					f := newFlow(t)
					b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: 10 * time.Second}))
					handleNotes(b, failure, c.option)
					start(t, b)
					if err := b.Publish(t.Context(), notes, notesOf(c.events)...); err != nil {
						t.Fatal(err)
					}
					await.Virtual(3 * time.Minute)
					if err := keptNotes(t.Context(), f.in, c.want); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

func TestHigherVersionPassesTheLetterOfAnOperatorOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		b := newBus(t, newMemory(t), bus.WithInbox(in))
		handleNotes(b, bus.RetryAfter(errNoStock, time.Hour))
		start(t, b)
		step := func(publish string, giveUp bool, want string) {
			t.Helper()
			if giveUp {
				_, err = in.GiveUp(t.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
			} else {
				err = b.Publish(t.Context(), notes, notesOf(publish)...)
			}
			if err != nil {
				t.Fatal(err)
			}
			await.Success(t, want, func() error { return keptNotes(t.Context(), in, want) })
		}
		step("bad2 a2 b1 c3", false, "bad2:ready a2:held b1:held c3:held")
		step("", true, "bad2:dead a2:stale b1:stale")
		step("bad4", false, "bad2:dead bad4:ready a2:stale b1:stale")
		step("", true, "bad2:dead bad4:holds a2:stale b1:stale")
		step("d5", false, "bad2:dead bad4:dead a2:stale b1:stale")
	})
}

func TestFailedTickOfAScheduleHoldsItsKeyOnlyByName(t *testing.T) {
	t.Parallel()
	for want, option := range map[int]bus.SubscribeOption{3: nil, 1: bus.WithOnDead(bus.HoldKey)} {
		synctest.Test(t, func(t *testing.T) {
			k, topic := bustest.New(t), orders()
			k.Outbox().Every("night", "@daily", time.UTC, topic, func(time.Time) event.Event { return delivered{7} })
			bus.Handle(k.Bus(), topic, "reader", func(context.Context, delivered) error { return bus.Permanent(errNoStock) }, bus.Ignore[placed](), option)
			k.Start()
			k.Advance(73 * time.Hour)
			k.DeadLettered().Want(want)
		})
	}
}

func TestHigherVersionDoesNotPassTheLetterOfASaga(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		s := saga.Saga[int]{Name: "reader", Steps: []saga.Step[int]{
			saga.Ignore[int, note](notes),
			saga.Start(notes, versionedNote.PartitionKey, func(context.Context, *saga.Instance[int], versionedNote) error { return bus.Permanent(errNoStock) }),
		}}
		if err := s.Register(k.Bus(), k.Outbox()); err != nil {
			t.Fatal(err)
		}
		k.Start()
		k.Record(notes, notesOf("bad1 a2")...)
		k.Settle()
		if err := keptNotes(t.Context(), k.Inbox(), "bad1:holds a2:held"); err != nil {
			t.Error(err)
		}
		k.DeadLettered().Want(1)
	})
}

func TestDeadLetterOfTheWatchersGroupHoldsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithSource("shop"))
		bus.Watch(b, notes, func(context.Context, note) {}, bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
			if msg.UUID == "bad" {
				return nil, errNoStock
			}
			return event.FromMessage(msg)
		}))
		start(t, b)
		if err := b.Publish(t.Context(), notes, notesOf("bad a")...); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		if err := keptNotes(t.Context(), f.in, "bad:dead"); err != nil {
			t.Error(err)
		}
	})
}

func TestLogOfADeadLetterCountsTheEventsBehindIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log await.Buffer
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		handleNotes(b, errNoStock, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: 10 * time.Second}))
		start(t, b)
		if err := b.Publish(t.Context(), notes, notesOf("bad a b")...); err != nil {
			t.Fatal(err)
		}
		await.Virtual(3 * time.Minute)
		if want := `error="no stock" waiting=2`; !strings.Contains(log.String(), want) {
			t.Errorf("%s is missing in the log: %s", want, log.String())
		}
	})
}
