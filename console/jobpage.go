package console

import (
	"context"
	"net/http"
	"time"

	"github.com/seambus/seambus/inbox"
)

// jobPage is the data of a job's page.
type jobPage struct {
	*job

	Now   *progress
	After *aftermath // nil for a discard
}

// aftermath contains what happened to the redriven letters.
type aftermath struct {
	Checked int // letters, maxTrial at most
	Gone    int // letters that the group has handled or dropped
	Waiting int // letters that are still to be handled
	Dead    []inbox.Parked

	Discarded int          // letters that failed again, and that an operator has discarded
	Pause     *inbox.Pause // of the subscription of a waiting letter
}

// watched limits how long a job's page reloads after the end of a redrive to show what happened to
// letters that still wait.
const watched = time.Minute

// after finds out what happened to the letters that the job has redriven.
func (j *job) after(ctx context.Context, letters []int64) (*aftermath, error) {
	a := &aftermath{Checked: len(letters)}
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
			if a.Waiting++; a.Waiting == 1 {
				if a.Pause, err = pauseOf(ctx, j.inbox, found[0].Group, found[0].Topic); err != nil {
					return nil, err
				}
			}
		}
	}
	return a, nil
}

func (c *console) job(q *request) error {
	j := c.jobs.find(q.FormValue("id"))
	if j == nil {
		return missing("The console no longer knows this redrive or discard. The audit shows what was changed.")
	}
	p := jobPage{job: j, Now: j.progress()}
	refresh := 0
	if j.Action == "redrive" {
		var err error
		if p.After, err = j.after(q.Context(), p.Now.Letters); err != nil {
			return err
		}
		if p.After.Waiting > 0 && time.Since(p.Now.Ended) < watched {
			refresh = 1
		}
	}
	if p.Now.Running {
		refresh = 1
	}
	return q.renderAgain(http.StatusOK, "job", map[string]string{"redrive": "Redrive", "discard": "Discard"}[j.Action], p, refresh)
}
