package bus_test

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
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
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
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
		"higher versions":               {nil, "a1 bad2 b3 c4", "bad2:holds b3:held c4:held"},
		"equal and lower version":       {nil, "bad2 a2 b1", "bad2:holds a2:held b1:held"},
		"versions from a decoder":       {versionInBody, "bad longer", "bad:holds longer:held"},
		"higher versions with pass":     {bus.WithOnDead(bus.PassKey), "a1 bad2 b3", "bad2:dead"},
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

func TestHigherVersionsWaitForTheRedriveOfADeadLetter(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		var fixed atomic.Bool
		handled := make(chan string, 3)
		b := newBus(t, newMemory(t), bus.WithInbox(in))
		bus.Handle(b, notes, "reader", func(_ context.Context, e versionedNote) error {
			if e.Name == "placed1" && !fixed.Load() {
				return bus.Permanent(errNoStock)
			}
			handled <- e.Name
			return nil
		}, bus.Ignore[note]())
		start(t, b)
		if err := b.Publish(t.Context(), notes, notesOf("placed1 added2 paid3")...); err != nil {
			t.Fatal(err)
		}
		await.Success(t, "the blocked key", func() error { return keptNotes(t.Context(), in, "placed1:holds added2:held paid3:held") })

		fixed.Store(true)
		if out, err := in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "fixed"}); err != nil || out.Done != 1 {
			t.Fatalf("redrive: %+v, %v", out, err)
		}
		await.Success(t, "an empty inbox", func() error { return keptNotes(t.Context(), in, "") })
		if got := <-handled + " " + <-handled + " " + <-handled; got != "placed1 added2 paid3" {
			t.Errorf("handled %s", got)
		}
	})
}

func TestFailedTickOfAScheduleHoldsItsKeyOnlyByName(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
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
