package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
)

// The inbox drops the second copy of an event only while it has the event's id. A group that stops
// reading one transport leaves copies there, and may meet them again much later. So for each aged copy
// the progress names the one transport that delivers the event, and the other copy is skipped:
//
//   - After an [Ending] it is the new transport.
//   - Otherwise it is the old one. The new copy waits until the group has finished the old transport,
//     because the group may only have been down, and then has handled neither copy.
//
// In the second case the old broker may have deleted its copy before the group came back. The inbox
// keeps all ids since such a gap began, so the copies of that time are not aged. A broker may also delete
// events before its retention ends. The group cannot notice that, so the audit names each skipped copy.

// Ending says that the group has read only the new transport when the relays dropped the old one.
type Ending struct {
	Change
	// Since is [Progress.Entered] at that time. The old transport has delivered the earlier events.
	Since int64 `json:"since"`
}

// olderThan reports whether an inbox with this retention may soon have deleted the event's id.
func (m mark) olderThan(retention time.Duration) bool {
	return time.Since(m.sent) > retention-retention/10
}

// aged reports whether the inbox may have deleted the id of the message's event.
func (f *follower) aged(ctx context.Context, m mark) (bool, error) {
	if old := m.olderThan(f.Retention); !old || m.other() == "" {
		return old, nil
	}
	gapFrom, err := f.Inbox.table.GapFrom(ctx, f.Subscription)
	if err != nil && !dialect.TroubleOf(err).HidesTable() { // an inbox also works without the right to read it
		return false, unreadable(err)
	}
	return gapFrom == 0 || m.sent.UnixMicro() < gapFrom, nil
}

// ended reports whether the new transport delivers the event of this copy.
func (p *Progress) ended(m mark) bool {
	return slices.ContainsFunc(p.Ended, func(e Ending) bool { return e.Change == m.Change && m.sent.UnixMicro() >= e.Since })
}

// leftOver reports whether the message is an aged copy of an event that the other transport delivers.
func (p *Progress) leftOver(on string, m mark) bool {
	switch {
	case !m.aged || m.other() == "":
		return false
	case p.ended(m):
		return on == m.From
	}
	return on == p.Transport && m.sent.UnixMicro() < p.Entered
}

// noteSkipped records a left-over copy. It returns false if the message must come again.
func (f *follower) noteSkipped(ctx context.Context, msg *message.Message, m mark) bool {
	if f.view.Load().ended(m) {
		return true
	}
	why := fmt.Sprintf("a copy from %s was skipped in a change of broker: the group has handled the event and deleted its id, unless %s had deleted the event by then",
		m.sent.UTC().Format(time.RFC3339), m.other())
	err := f.Inbox.table.NoteSkipped(ctx, f.Subscription, msg, why)
	if err == nil || dialect.TroubleOf(err).HidesTable() { // an inbox also works without the right to write the audit
		return true
	}
	f.refuse(ctx, fmt.Errorf("cannot write a skipped copy to the audit log: %w", dialect.Explain(err)))
	clock.Sleep(ctx, pollEvery)
	return false
}

// learnReturn is like learn. An aged copy on the new transport shows that the group has not read there
// for a long time, so the group enters the change again. Members that went back have stored nothing:
// they may have no router.
func (p *Progress) learnReturn(on string, m mark) func(*Progress) {
	if !m.aged || m.other() != p.From || on != p.Transport || p.ended(m) || p.leftOver(on, m) {
		return nil
	}
	return func(p *Progress) {
		p.Entered = time.Now().UnixMicro()
		p.Open = without(p.Open, Change{})
		p.Closed = append(without(p.Closed, Change{}), Change{})
	}
}

// learnAlone is like learn, for a member that reads only one transport. The old transport may have
// delivered each event from before [Progress.Resumed].
func (p *Progress) learnAlone(on string, m mark) func(*Progress) {
	if m.kind == newCopy && m.sent.UnixMicro() < p.Resumed {
		return p.learnReturn(on, m)
	}
	return p.learnEnding(on, m)
}

// learnEnding notes an [Ending]. An aged message shows nothing: the broker may have deleted the copies
// before it.
func (p *Progress) learnEnding(on string, m mark) func(*Progress) {
	last := m.kind == onlyCopy && p.Route == broker.Route{Transport: on, From: m.From} && slices.Contains(p.Open, m.Change)
	known := func(e Ending) bool { return e.Change == m.Change }
	if !last || m.aged || len(p.Ended) >= maxGates || slices.ContainsFunc(p.Ended, known) {
		return nil
	}
	return func(p *Progress) { p.Ended = append(p.Ended, Ending{m.Change, p.Entered}) }
}
