package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/seambus/seambus/inbox"
)

const (
	maxRate = 10_000
	// maxTrial is how many letters the confirmation page checks, to show what the group would drop.
	maxTrial = 200
	// shownLetters is how many letters the confirmation page names.
	shownLetters = 5
)

// choice is a redrive or discard that a user has asked for.
type choice struct {
	selection

	Action string // redrive or discard
	Late   bool   // also letters whose key has a later event that was handled
	Found  inbox.Selection
	// WithBlocked selects the blocked events that a discard includes. It is usually nil.
	WithBlocked *inbox.Filter
}

// choice reads the form and its letters. See [inbox.Operator.Select] for seal.
func (q *request) choice(seal string) (_ *choice, err error) {
	ch := &choice{Action: q.FormValue("action"), Late: q.FormValue("late") != ""}
	if ch.selection, err = q.chosen(); err != nil {
		return nil, err
	}
	if ch.Action != "redrive" && ch.Action != "discard" || !ch.Decided {
		return nil, wrong("Choose redrive or discard, for dead letters or stale events.")
	}
	if ch.Edited {
		return nil, errEdited
	}
	if ch.choices() == 0 {
		return nil, wrong("Nothing is selected. Select individual %[1]ss, or choose all %[1]ss.", ch.Noun)
	}
	if ch.Found, err = ch.read(q.Context(), seal); err == nil && len(ch.Found.Sequences) == 0 {
		err = missing("These events are no longer %ss. They have been redriven or discarded already.", ch.Noun)
	}
	return ch, err
}

// order redrives or discards some of the letters.
func (ch *choice) order(ctx context.Context, o inbox.Order, letters ...int64) (inbox.Outcome, error) {
	o.Filter, o.OutOfOrder, o.Stale = ch.Found.Filter.Only(letters...), ch.Late, ch.Filter.State == inbox.StateStale
	if ch.Action == "discard" {
		o.Blocked = ch.WithBlocked
		return ch.Service.Inbox.Discard(ctx, o)
	}
	return ch.Service.Inbox.Redrive(ctx, o)
}

// confirmPage shows what a redrive or discard would do.
type confirmPage struct {
	*choice

	Again bool // the letters have changed since an earlier confirmation

	Count   int // of the chosen letters
	Errors  tallies
	Rows    []letterRow   // the first letters
	Blocked blockedEvents // only for a discard

	Trial     progress       // of the first letters
	Overtaken int            // refused letters of the trial whose key has a later event that was handled
	Refusals  map[string]int // the other refused letters of the trial, by their reason
	Pauses    []*inbox.Pause // of the letters' subscriptions
	Running   []jobPage      // of the same service
}

// Changed returns how many letters the order changes if it leaves out the overtaken ones.
func (p *confirmPage) Changed() int { return max(p.Count-len(p.Trial.Refused), 0) }

// Button returns the number on a button. With late, the order is also for the overtaken letters.
func (p *confirmPage) Button(late bool) string {
	n := p.Changed()
	if late {
		n += p.Overtaken
	}
	if p.Action == "redrive" && p.Trial.Seen() < p.Count { // the group may refuse letters that were not tried
		return "up to " + p.Amount(n)
	}
	return p.Amount(n)
}

func (c *console) confirm(q *request) error { return c.showConfirmation(q, http.StatusOK) }

// showConfirmation describes the chosen letters. It changes nothing.
func (c *console) showConfirmation(q *request, status int) error {
	ch, err := q.choice("")
	if err != nil {
		return err
	}
	p := &confirmPage{choice: ch, Again: status == http.StatusConflict, Count: len(ch.Found.Sequences)}
	p.Errors = errorTallies(&ch.Found)
	if p.Rows, err = ch.rows(q.Context(), ch.Found.Filter, shownLetters); err != nil {
		return err
	}
	if ch.Action == "redrive" {
		err = p.try(q.Context())
	} else {
		p.Blocked, err = ch.blockedEvents(q.Context())
	}
	if err != nil {
		return err
	}
	for _, j := range c.jobs.latest() {
		if now := j.progress(); now.Running && j.Service == ch.Service.Name {
			p.Running = append(p.Running, jobPage{job: j, Now: now})
		}
	}
	return q.render(status, "confirm", "Confirm", p)
}

// try finds out what the groups would do with the first letters of a redrive.
func (p *confirmPage) try(ctx context.Context) (err error) {
	trial := inbox.Order{By: "trial", Why: "trial", DryRun: true}
	p.Trial.Outcome, err = p.order(ctx, trial, p.Found.Sequences[:min(p.Count, maxTrial)]...)
	if err != nil && !errors.Is(err, inbox.ErrNotParked) {
		return err
	}
	p.Refusals = make(map[string]int)
	for _, r := range p.Trial.Refused {
		if r.Reason == inbox.ErrOvertaken.Error() {
			p.Overtaken++
		} else {
			p.Refusals[r.Reason]++
		}
	}
	for _, g := range p.Found.Groups {
		pause, err := pauseOf(ctx, p.Service.Inbox.Inbox, g.Group, g.Topic)
		if err != nil {
			return err
		}
		if pause != nil {
			p.Pauses = append(p.Pauses, pause)
		}
	}
	return nil
}

// act starts the confirmed redrive or discard. It takes the letters that the confirmation has shown, or none.
func (c *console) act(q *request) error {
	seal, why := q.PostFormValue("seal"), strings.TrimSpace(q.PostFormValue("why"))
	if seal == "" {
		return wrong("The confirmation form is invalid. Select the dead letters in a list first.")
	}
	if why == "" {
		return wrong("Enter a reason. It is recorded in the audit log.")
	}
	rate, err := q.whole("rate")
	if err != nil || rate == 0 || rate > maxRate {
		return wrong("The rate must be 1 to %d per second.", maxRate)
	}
	ch, err := q.choice(seal)
	if err == nil {
		ch.WithBlocked, err = q.chosenBlocked(ch)
	}
	if errors.Is(err, inbox.ErrChanged) {
		q.Form.Del("late") // the user decides again
		return c.showConfirmation(q, http.StatusConflict)
	} else if err != nil {
		return err
	}
	j := &job{eventKind: ch.eventKind, Service: ch.Service.Name, inbox: ch.Service.Inbox, Action: ch.Action, Total: len(ch.Found.Sequences), By: q.user.Name, Why: why}
	c.jobs.start(j, ch, rate)
	return q.redirect("job?id=" + url.QueryEscape(j.ID))
}
