package swap

import (
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// An event that a middleware drops, or that becomes a dead letter outside the inbox, leaves no id. Its other
// copy would look lost, and would be tried too. So the group notes the end, and drops that copy as a
// duplicate. The note names the copy by its whole mark, so an event that is published again is handled.
//
// A note that cannot be written or read stops nothing: the copy is then tried, as after a loss.

// NoteEnded notes that the group has ended the event of msg without its id. It runs no statement outside a
// change. g may be nil.
func (g *Group) NoteEnded(msg *message.Message) {
	if g == nil || !g.MayEnd {
		return
	}
	var otherCopy string
	switch m := markOf(msg); {
	case m.other() != "":
		otherCopy = m.ofOtherCopy().String()
	case m.kind != onlyCopy || m.sent.Sub(time.UnixMicro(m.Began)) > g.Retention:
		// The mark stays forever. Only the comparison in the last step needs notes about such events.
		return
	}
	if err := g.Inbox.table.NoteEnded(context.WithoutCancel(msg.Context()), g.Subscription, msg, otherCopy); err != nil {
		g.Log.Warn("could not record that an event is finished, its copy from the other broker may be handled too", "topic", g.Topic, "group", g.Group,
			"event_id", msg.UUID, "error", errtext.Clean(dialect.Explain(err)))
	}
}

// HasEnded reports whether the group has ended the other copy of msg. It then deletes the note, so that
// the group handles msg if it reads its broker again, for example without its filter. g may be nil.
func (g *Group) HasEnded(msg *message.Message) bool {
	note, possible := g.noteAbout(msg)
	if !possible {
		return false
	}
	known, _ := g.Inbox.table.Known(msg.Context(), g.Subscription, note.source, []string{note.id})
	if known[note.id] {
		_ = g.Inbox.table.ForgetEnded(msg.Context(), g.Subscription, note.id) // otherwise it expires with the ids
	}
	return known[note.id]
}

// record names a row of the inbox.
type record struct{ source, id string }

// noteAbout returns the note that the end of the other copy of msg would leave.
func (g *Group) noteAbout(msg *message.Message) (note record, possible bool) {
	if g == nil || !g.MayEnd {
		return record{}, false
	}
	m := markOf(msg)
	if m.other() == "" {
		return record{}, false
	}
	note.source, note.id = g.Inbox.table.EndedName(g.Subscription, msg, m.String())
	return note, true
}
