package inbox_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

func TestDeadLettersAreGroupedByCause(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		bury := func(id, class, reason string) {
			t.Helper()
			l := letter(id, nil)
			l.Class, l.Reason, l.Time = class, reason, time.Now()
			put(t, b.in, l)
		}
		for n := range 3 {
			bury(fmt.Sprint("a", n), event.ClassPermanent, fmt.Sprintf("order %d of 01a298dc-1fe%d: no such warehouse", n, n))
		}
		bury("b", event.ClassTimeout, "order 1 of 01a298dc-1fe1: no such warehouse")
		bury("c", event.ClassPermanent, "no such customer")
		causes := causesOf(t, b.in)
		if len(causes) != 3 || causes["a0"].Count != 3 || causes["a0"].Recent != 3 || causes["a0"].Last.ID != "a2" || causes["b"].Count != 1 {
			t.Fatalf("causes: %+v", causes)
		}
		for _, c := range []struct {
			latest, causes int
			want           string
		}{{10, 10, "c b a2 a1 a0"}, {4, 10, "c b a2 a1"}, {1, 10, "c b a2"}, {1, 0, "c"}} {
			letters, err := b.in.LatestLetters(t.Context(), c.latest, c.causes)
			var ids []string
			for i := range letters {
				ids = append(ids, letters[i].ID)
			}
			if got := strings.Join(ids, " "); err != nil || got != c.want {
				t.Errorf("latest %d letters, and those of %d causes: %s, %v, want %s", c.latest, c.causes, got, err, c.want)
			}
		}

		began := time.Now()
		note := inbox.CauseNote{By: "bob", Text: "the depot is closed, ticket 7 – ünïcode", Link: "https://tickets.example/7"}
		for _, text := range []string{"first", note.Text} {
			n := note
			n.Text = text
			if err := b.in.NoteCause(t.Context(), causes["a0"].ID, n); err != nil {
				t.Fatal(err)
			}
		}
		got := causesOf(t, b.in)["a0"].Note
		wantSince(t, "the time of the note", got.At, began)
		if got.At = note.At; got != note {
			t.Errorf("note %+v, want %+v", got, note)
		}
		if err := b.in.NoteCause(t.Context(), causes["a0"].ID, inbox.CauseNote{By: "bob"}); err != nil {
			t.Fatal(err)
		}
		if got := causesOf(t, b.in)["a0"].Note; got != (inbox.CauseNote{}) {
			t.Errorf("note %+v is left", got)
		}

		// An order about the letters of a list does not include letters that arrived after the list
		// was read.
		cause := causes["a0"]
		bury("a3", event.ClassPermanent, "order 3 of x1: no such warehouse")
		order := inbox.Order{Filter: inbox.Filter{Cause: cause.ID, UpTo: cause.Last.Sequence}, By: "ada", Why: "warehouse is back"}
		if out, err := b.in.Redrive(t.Context(), order); err != nil || out.Done != 3 {
			t.Errorf("redrive: %+v, %v, want 3 done", out, err)
		}
		causes = causesOf(t, b.in)
		if len(causes) != 3 || causes["a3"].Count != 1 {
			t.Errorf("causes after the redrive: %+v", causes)
		}
		notes, err := b.in.LatestAudits(t.Context(), inbox.AuditFilter{ID: "a1"})
		if err != nil || len(notes) != 1 || notes[0].Detail != "given up in attempt 10: permanent: order 1 of 01a298dc-1fe1: no such warehouse" {
			t.Errorf("audit: %+v, %v", notes, err)
		}

		// Erasing also removes the reason, in the audit too.
		erase := inbox.Order{Filter: inbox.Filter{ID: "c"}, By: "ada", Why: "privacy", Erase: true}
		if _, err := b.in.Discard(t.Context(), erase); err != nil {
			t.Fatal(err)
		}
		if notes, err := b.in.LatestAudits(t.Context(), inbox.AuditFilter{ID: "c"}); err != nil || len(notes) != 1 || notes[0].Detail != "" {
			t.Errorf("audit of what was erased: %+v, %v", notes, err)
		}
	})
}

// causesOf returns the causes by the id of their first letter.
func causesOf(t *testing.T, in *inbox.Inbox) map[string]inbox.Cause {
	t.Helper()
	all := make(map[string]inbox.Cause)
	after := ""
	for { // in pages of one
		page, err := in.Causes(t.Context(), after, time.Now().Add(-time.Hour), 1)
		if err != nil {
			t.Fatal(err)
		}
		if len(page) == 0 {
			return all
		}
		after = page[0].ID
		all[page[0].First.ID] = page[0]
	}
}

func TestSweepFindsTheCausesOfLettersThatHaveNone(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, letter("e1", nil))
		put(t, b.in, letter("e2", nil))
		before := causesOf(t, b.in)
		mustExec(t, b.db, `UPDATE seambus_parked SET cause = NULL`)
		if _, err := b.in.Sweep(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n := one[int](t, b.db, `SELECT count(*) FROM seambus_parked WHERE cause IS NULL`); n != 0 {
			t.Errorf("%d letters have no cause after the sweep", n)
		}
		if causes := causesOf(t, b.in); len(causes) != 1 || causes["e1"].ID != before["e1"].ID || causes["e1"].Count != 2 {
			t.Errorf("causes: %+v, want %+v", causes, before)
		}
	})
}
