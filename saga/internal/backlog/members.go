package backlog

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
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

// liveMembers decodes the stored members by their ids. It leaves out what it cannot read.
func liveMembers(stored string, now time.Time) map[string]member {
	var all map[string]member
	if json.Unmarshal([]byte(stored), &all) != nil || all == nil {
		return make(map[string]member)
	}
	maps.DeleteFunc(all, func(_ string, m member) bool { return !m.Expires.After(now) })
	return all
}

// share stores this member's reports. Without any, it removes the earlier ones.
func (r *Reader) share(ctx context.Context, reports map[string]report) {
	if len(reports) == 0 && !r.shared {
		return
	}
	err := r.cfg.Inbox.UpdateProgress(ctx, r.cfg.Group, func(stored string, now time.Time) (string, error) {
		all := liveMembers(stored, now)
		delete(all, r.id)
		if len(reports) > 0 {
			all[r.id] = member{Expires: now.Add(handOver), Topics: reports}
		}
		text, err := json.Marshal(all)
		return string(text), err
	})
	r.shared = len(reports) > 0
	if dialect.TroubleOf(err) == dialect.Denied && !r.denied { // the inbox itself reports an outage
		r.denied = true
		r.cfg.Log.WarnContext(ctx, "progress not stored, deadlines wait for an empty backlog", "saga", r.cfg.Group,
			"remedy", "grant SELECT, INSERT and UPDATE on seambus_rates", "error", errtext.Clean(err))
	}
}

var errNoReport = errors.New("no process reports progress (does the topic's consumer run v0.5.0 or earlier, or lack the rights on seambus_rates?)")

// reported returns the watermark of a topic that the members' reports prove, or zero. If no member
// reports on the topic, the error is errNoReport.
func (r *Reader) reported(ctx context.Context, topic string) (watermark time.Time, _ error) {
	stored, now, err := r.cfg.Inbox.Progress(ctx, r.cfg.Group)
	if err != nil {
		return watermark, err
	}
	all := liveMembers(stored, now)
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
