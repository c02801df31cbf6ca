package inbox_test

import (
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// MySQL's character set "utf8" does not support emoji.
func TestDeadLetterWithTextThatTheConnectionCannotCarryIsKept(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.Migrated(t, dialect.SetInbox)
	d.DSN, _, _ = strings.Cut(d.DSN, "?")
	d.DSN += "?charset=utf8&parseTime=True"
	in, err := inbox.New(d.Open(t))
	if err != nil {
		t.Fatal(err)
	}
	msg := message.NewMessage("e1", []byte("{}"))
	msg.Metadata[header.Subject] = "card 😀"
	err = in.Put(t.Context(), &event.DeadLetter{
		Message: msg, Topic: "orders", Group: "billing", ID: "e1", Class: event.ClassPermanent, Reason: "card refused: 😀",
		History: []event.Failure{{Attempt: 1, Reason: "refused 😀"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	letters, err := in.Parked(t.Context(), inbox.Filter{})
	if err != nil || len(letters) != 1 {
		t.Fatalf("%d letters, %v", len(letters), err)
	}
	l := letters[0]
	if l.Reason != `card refused: \U0001f600` || l.Message.Metadata[header.Subject] != "card 😀" || l.History[0].Reason != "refused 😀" {
		t.Errorf("kept as %+v with %v", l, l.Message.Metadata)
	}
}
