package backlog

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// report has the watermarks of one member for one topic. Zero means unknown.
type report struct {
	Group time.Time `json:"group,omitzero"` // it holds unless another member has an earlier event
	Own   time.Time `json:"own,omitzero"`   // of the events that this member has received
}

// member is what the inbox has about one process. It outlives a dead process until another one has its events.
type member struct {
	Expires time.Time         `json:"expires"` // by the database's clock
	Topics  map[string]report `json:"topics"`
}

// Expiry implements [inboxstore.Part].
func (m member) Expiry() time.Time { return m.Expires }

func (r *Reader) members() inboxstore.Parts[member] {
	return inboxstore.ProgressOf[member](r.cfg.Inbox, r.cfg.Group)
}

// share stores this member's reports. Without any, it removes the earlier ones.
func (r *Reader) share(ctx context.Context, reports map[string]report) {
	if len(reports) == 0 && !r.shared {
		return
	}
	err := r.members().Update(ctx, func(all map[string]member, now time.Time) error {
		delete(all, r.id)
		if len(reports) > 0 {
			all[r.id] = member{Expires: now.Add(handOver), Topics: reports}
		}
		return nil
	})
	r.shared = len(reports) > 0
	if dialect.TroubleOf(err) == dialect.Denied && !r.denied { // the inbox itself reports an outage
		r.denied = true
		r.cfg.Log.WarnContext(ctx, "progress not stored, deadlines wait for an empty backlog", "saga", r.cfg.Group,
			"remedy", "grant SELECT, INSERT and UPDATE on seambus_rates", "error", errtext.Clean(err))
	}
}

var errNoReport = errors.New("no process reports progress (does the topic's consumer lack privileges on seambus_rates?)")

// reported returns the watermark of a topic that the members' reports prove, or zero. If no member
// reports on the topic, the error is errNoReport.
func (r *Reader) reported(ctx context.Context, topic string) (watermark time.Time, _ error) {
	all, err := r.members().Read(ctx)
	if err != nil {
		return watermark, err
	}
	anyReport := false
	for _, m := range all {
		of, receives := m.Topics[topic]
		anyReport = anyReport || receives
		if of.Group.After(watermark) {
			watermark = of.Group
		}
	}
	if !anyReport {
		return watermark, errNoReport
	}
	for _, m := range all {
		if of, receives := m.Topics[topic]; receives && of.Own.Before(watermark) {
			watermark = of.Own
		}
	}
	return watermark, nil
}
