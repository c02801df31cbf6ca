package console

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// maxJobs is how many jobs the console remembers.
const maxJobs = 100

// jobs are the redrives and discards that users have started. They run in the background.
type jobs struct {
	ctx context.Context //nolint:containedctx // jobs run longer than the request that starts them

	mu  sync.Mutex
	all []*job // oldest first
}

func newJobs(ctx context.Context) *jobs { return &jobs{ctx: ctx} }

// job is one redrive or discard of dead letters.
type job struct {
	ID      string
	Service string
	Action  string
	Total   int
	By, Why string
	Began   time.Time
	inbox   *inbox.Inbox

	cancel context.CancelFunc
	ended  chan struct{}

	mu  sync.Mutex
	now progress
}

// progress contains the results of a job so far.
type progress struct {
	inbox.Outcome

	Gone    int // letters that another operator had redriven or discarded
	Running bool
	Stopped bool // by a user
	Err     error
	Ended   time.Time
	Letters []int64 // the sequence numbers of the first letters that were done, maxTrial at most
}

// Seen returns how many letters the job has looked at.
func (p *progress) Seen() int { return p.Done + len(p.Refused) + p.RefusedMore + p.Gone }

func (j *job) progress() *progress {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.now
	now.Refused, now.Letters = slices.Clone(now.Refused), slices.Clone(now.Letters)
	return &now
}

func (j *job) change(fn func(*progress)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn(&j.now)
}

// start runs the job on the chosen letters, at most rate letters a second.
func (js *jobs) start(j *job, ch *choice, rate int64) {
	ctx, cancel := context.WithCancel(js.ctx)
	j.ID, j.Began, j.cancel, j.ended = rand.Text(), time.Now(), cancel, make(chan struct{})
	j.now.Running = true
	js.mu.Lock()
	js.all = append(js.all, j)
	if len(js.all) > maxJobs {
		js.all = slices.Delete(js.all, 0, 1)
	}
	js.mu.Unlock()
	go func() {
		defer close(j.ended)
		defer cancel()
		turn := time.NewTicker(time.Second / time.Duration(rate))
		defer turn.Stop()
		err := ch.each(ctx, func(f inbox.Filter) error {
			out, err := ch.order(ctx, inbox.Order{Filter: f, By: j.By, Why: j.Why, OutOfOrder: ch.Late})
			if err := j.count(out, err); err != nil || out.Done == 0 {
				return err
			}
			j.change(func(p *progress) {
				if len(p.Letters) < maxTrial {
					p.Letters = append(p.Letters, f.UpTo)
				}
			})
			select {
			case <-turn.C:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		j.change(func(p *progress) {
			if p.Running, p.Ended = false, time.Now(); !p.Stopped {
				p.Err = err
			}
		})
	}()
}

// count adds the outcome of one letter. If another operator has redriven or discarded the letter
// before, that is not an error.
func (j *job) count(out inbox.Outcome, err error) error {
	j.change(func(p *progress) {
		if errors.Is(err, inbox.ErrNotParked) {
			p.Gone, err = p.Gone+1, nil
		}
		p.add(out)
	})
	return err
}

func (p *progress) add(out inbox.Outcome) {
	p.Done, p.Duplicates, p.Stale = p.Done+out.Done, p.Duplicates+out.Duplicates, p.Stale+out.Stale
	if len(p.Refused) < inboxstore.MaxRefused {
		p.Refused = append(p.Refused, out.Refused...) // one at most
	} else {
		p.RefusedMore += len(out.Refused)
	}
}

func (js *jobs) find(id string) *job {
	js.mu.Lock()
	defer js.mu.Unlock()
	for _, j := range js.all {
		if j.ID == id {
			return j
		}
	}
	return nil
}

// latest returns the newest jobs first.
func (js *jobs) latest() []*job {
	js.mu.Lock()
	defer js.mu.Unlock()
	all := slices.Clone(js.all)
	slices.Reverse(all)
	return all
}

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

func (c *console) stop(q *request) error {
	j := c.jobs.find(q.PostFormValue("id"))
	if j == nil {
		return missing("The console no longer knows this redrive or discard.")
	}
	j.change(func(p *progress) { p.Stopped = p.Running })
	j.cancel()
	<-j.ended
	return q.redirect("job?id=" + j.ID)
}
