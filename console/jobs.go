package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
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
	eventKind

	ID      string
	Service string
	Action  string
	Total   int
	By, Why string
	Began   time.Time
	inbox   *fleet.Inbox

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
		err := j.run(ctx, ch, rate)
		j.change(func(p *progress) {
			if p.Running, p.Ended = false, time.Now(); !p.Stopped {
				p.Err = err
			}
		})
	}()
}

// maxStep is how many letters one order of a job has at most.
const maxStep = 100

// run gives an order for the letters of each tenth of a second, so that the progress is known and a user can
// stop it.
func (j *job) run(ctx context.Context, ch *choice, rate int64) error {
	step := min(max(rate/10, 1), maxStep)
	turn := time.NewTicker(time.Duration(step) * time.Second / time.Duration(rate))
	defer turn.Stop()
	for letters := range slices.Chunk(ch.Found.Sequences, int(step)) {
		out, err := ch.order(ctx, inbox.Order{By: j.By, Why: j.Why}, letters...)
		if errors.Is(err, inbox.ErrNotParked) { // another operator was faster
			err = nil
		}
		redriven, readErr := j.redriven(ctx, ch, letters, out.Done)
		j.change(func(p *progress) {
			if p.add(out); err == nil {
				p.Gone += max(len(letters)-out.Done-len(out.Refused), 0) // blocked events can be refused too
			}
			p.Letters = append(p.Letters, redriven[:min(len(redriven), maxTrial-len(p.Letters))]...)
		})
		if err := cmp.Or(err, readErr); err != nil {
			return err
		}
		if out.Done == 0 {
			continue
		}
		select {
		case <-turn.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// redriven returns those dead letters of a step whose outcome the job's page follows. Stale events
// cannot be followed, because a redrive renumbers them.
func (j *job) redriven(ctx context.Context, ch *choice, letters []int64, done int) ([]int64, error) {
	switch {
	case done == 0, j.Action != "redrive", ch.Filter.State != inbox.StateDead, len(j.progress().Letters) == maxTrial:
		return nil, nil
	case done == len(letters):
		return letters, nil
	}
	// The filter excludes dead letters that have failed again, so only the refused ones still match.
	refused, err := j.inbox.Select(ctx, ch.Found.Filter.Only(letters...), "")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(letters), func(n int64) bool { return slices.Contains(refused.Sequences, n) }), nil
}

func (p *progress) add(out inbox.Outcome) {
	p.Done, p.Duplicates, p.Stale = p.Done+out.Done, p.Duplicates+out.Duplicates, p.Stale+out.Stale
	p.Blocked += out.Blocked
	if len(p.Refused) < inboxstore.MaxRefused {
		p.Refused = append(p.Refused, out.Refused...)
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

func (c *console) stop(q *request) error {
	j := c.jobs.find(q.PostFormValue("id"))
	if j == nil {
		return missing("The console no longer knows this redrive or discard.")
	}
	j.change(func(p *progress) { p.Stopped = p.Stopped || p.Running })
	j.cancel()
	<-j.ended
	return q.redirect("job?id=" + j.ID)
}
