package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/status"
)

// jobPage is the data of a job's page.
type jobPage struct {
	*job

	Now   *progress
	After *aftermath // nil for a discard
}

// aftermath contains what happened to the redriven letters.
type aftermath struct {
	Checked   int // letters, maxTrial at most
	Gone      int // letters that the group has handled or dropped
	Waiting   int // letters that are still to be handled
	Dead      []inbox.Parked
	Discarded int // letters that failed again, and that an operator has discarded

	// Why letters wait.
	Pauses  []*inbox.Pause
	Stopped []status.Place // groups without a process
}

// The page of a redrive is updated each second until this long after its end, and then less often.
const watchedClosely = time.Minute

func (c *console) job(q *request) error {
	j := c.jobs.find(q.FormValue("id"))
	if j == nil {
		return missing("The console no longer knows this redrive or discard. The audit log shows what was changed.")
	}
	p := jobPage{job: j, Now: j.progress()}
	if j.Action == "redrive" && q.canRead(j.inbox) {
		var err error
		if p.After, err = c.after(q.Context(), j, p.Now.Letters); err != nil {
			return err
		}
	}
	refresh := 0
	switch waits := p.After != nil && p.After.Waiting > 0; {
	case p.Now.Running, waits && time.Since(p.Now.Ended) < watchedClosely:
		refresh = 1
	case waits, len(q.outages) > 0:
		refresh = 5
	}
	return q.renderAgain(http.StatusOK, "job", map[string]string{"redrive": "Redrive", "discard": "Discard"}[j.Action], p, refresh)
}

// after finds out what happened to the letters that a job has redriven.
func (c *console) after(ctx context.Context, j *job, letters []int64) (*aftermath, error) {
	a, waitsFor := &aftermath{Checked: len(letters)}, make(map[status.Place]bool)
	for _, n := range letters {
		found, err := j.inbox.Parked(ctx, inbox.Filter{After: n - 1, UpTo: n, Limit: 1, NoPayload: true})
		switch {
		case err != nil:
			return nil, err
		case len(found) == 0:
			a.Gone++
		case found[0].State == inbox.StateDead:
			a.Dead = append(a.Dead, found[0])
		case found[0].State == inbox.StateDiscarded:
			a.Discarded++
		default:
			a.Waiting++
			waitsFor[groupAt(j.Service, found[0].Group, found[0].Topic)] = true
		}
	}
	if a.Waiting == 0 {
		return a, nil
	}
	for _, g := range c.report(ctx).Groups {
		switch {
		case !waitsFor[g.Place]:
		case g.Inbox != nil && g.Inbox.Pause != nil:
			a.Pauses = append(a.Pauses, g.Inbox.Pause)
		case slices.ContainsFunc(g.Problems, func(p status.Problem) bool { return p.Kind == "stopped" }):
			a.Stopped = append(a.Stopped, g.Place)
		}
	}
	return a, nil
}
