package inboxstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

const (
	// mostCauses limits the causes in the summary of a process.
	mostCauses = 10
	// troubleLasts is how long a summary counts that tells of slow calls or failures.
	troubleLasts = 30 * time.Second
	// RollCallEvery is how often a process reads whether it must write its summary again.
	RollCallEvery = time.Minute
	rollCallLasts = 3 * RollCallEvery
	healthyLasts  = 50 * 365 * 24 * time.Hour

	// RenewEvery is how often a process renews one of its summaries.
	RenewEvery = 20 * time.Second
	// silentAfter allows for one renewal that fails. silentFor limits how long a killed process is named.
	silentAfter = 50 * time.Second
	silentFor   = 24 * time.Hour
)

// Summaries writes and reads what the processes of a subscription report. Each has its part in the
// subscription's row of seambus_rates.
//
// A healthy process does not renew all its summaries, so these cannot expire by themselves. Instead each process
// that starts calls the roll: it lets the summaries of the others expire soon. Those that still run notice
// this, and write again. The same cures a restore.
//
// Each process renews one summary, which shows that it runs; see [Presences]. If that ends on a server, the
// process is silent: it has lost the database, or was killed. The table cannot show which, so a roll call also
// ends the time in which it is named.
type Summaries struct {
	db  *sql.DB
	run *dbpool.Runner
}

// NewSummaries returns the Summaries of the inbox in db. It runs no statement.
func NewSummaries(db *sql.DB, d dialect.Dialect) *Summaries {
	return &Summaries{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience)}
}

// summary is the part of one process. Its times are those of the database.
type summary struct {
	Failing

	// Member is nil in a summary of the first format.
	Member *consume.Member `json:"member,omitempty"`
	Until  time.Time       `json:"until"`
	// Renews is true if the process renews one of its summaries. Renewal is set in that one.
	Renews  bool     `json:"renews,omitempty"`
	Renewal *renewal `json:"renewal,omitempty"`
}

type renewal struct {
	At time.Time `json:"at"`
	// Until is the end of the time in which the process is named if it is silent.
	Until time.Time `json:"until"`
	// Lags are those of [consume.Snapshot].
	Lags map[string]consume.Lag `json:"lags,omitempty"`
}

// Expiry implements [Part].
func (s summary) Expiry() time.Time {
	if s.Renewal != nil && s.Renewal.Until.After(s.memberUntil()) {
		return s.Renewal.Until
	}
	return s.memberUntil()
}

// memberUntil returns how long the process counts as a member. A process in trouble may be unable to write,
// so its settings stay for longer than the rest.
func (s summary) memberUntil() time.Time {
	if s.Member != nil && (len(s.Causes) > 0 || !s.Member.Healthy()) {
		return s.Until.Add(rollCallLasts)
	}
	return s.Until
}

// lasting reports whether s is the summary of a healthy process that no roll call has asked.
func (s summary) lasting(now time.Time) bool { return s.Until.Sub(now) > healthyLasts/2 }

// shift moves the times of s to another clock.
func (s summary) shift(d time.Duration) {
	var times []*time.Time
	for i := range s.Causes {
		c := &s.Causes[i]
		times = append(times, &c.First, &c.Last, &c.Repeated, &c.Newest)
	}
	if m := s.Member; m != nil {
		times = append(times, &m.Started, &m.Calls.Newest)
		for i := range m.Calls.Oldest {
			times = append(times, &m.Calls.Oldest[i].Since)
		}
	}
	for _, t := range s.troubles() {
		times = append(times, &t.Since, &t.Last)
	}
	for _, t := range times {
		if !t.IsZero() {
			*t = t.Add(d).UTC()
		}
	}
}

func (s summary) troubles() []*consume.Trouble {
	if s.Member == nil {
		return nil
	}
	return slices.DeleteFunc([]*consume.Trouble{s.Member.Outage, s.Member.Watchers}, func(t *consume.Trouble) bool { return t == nil })
}

// errors returns the events whose errors s has.
func (s summary) errors() (all []consume.Example) {
	for i := range s.Causes {
		all = append(all, s.Causes[i].Example)
	}
	for _, t := range s.troubles() {
		all = append(all, t.Example)
	}
	return slices.DeleteFunc(all, func(e consume.Example) bool { return e.ID == "" })
}

// without returns s without the error of an event. The title of its cause is a part of that error.
func (s summary) without(e consume.Example) summary {
	s.Causes = slices.DeleteFunc(s.Causes, func(f Failure) bool { return f.Example.Is(e) })
	for _, t := range s.troubles() {
		if t.Example.Is(e) {
			t.Example = consume.Example{}
		}
	}
	return s
}

const summarySuffix = "/failing"

// summaryKey is not the name of a group, and fits the column whatever the names are.
func summaryKey(sub Subscription) string {
	sum := sha256.Sum256([]byte(sub.Group + "\x00" + sub.Topic))
	return hex.EncodeToString(sum[:16]) + summarySuffix
}

func (s *Summaries) row(sub Subscription) Parts[summary] {
	return Parts[summary]{sharedRow{s.run, s.db, summaryKey(sub)}}
}

// Report replaces the summary of a process. It leaves out the errors of erased events, and returns these
// events. If joins is true, it calls the roll. Report changes state.
func (s *Summaries) Report(
	ctx context.Context, sub Subscription, process string, state *consume.Snapshot, joins bool,
) (erased []consume.Example, _ error) {
	own, lasts := summaryOf(sub, state), troubleLasts
	if state.Healthy() {
		lasts = healthyLasts
	}
	var shifted time.Duration
	err := s.row(sub).Update(ctx, func(all map[string]summary, now time.Time) error {
		// An erasure changes the row after the audit. So it is seen here, or this update is repeated.
		gone, err := s.erased(ctx, sub, own.errors())
		if dialect.TroubleOf(err) == dialect.Denied {
			own.hideErrors()
		} else if err != nil {
			return err
		}
		for _, e := range gone {
			own, erased = own.without(e), append(erased, e)
		}
		for id, other := range all {
			if joins && other.lasting(now) {
				other.Until = now.Add(rollCallLasts)
				all[id] = other
			}
			if r := other.Renewal; joins && r != nil && r.Until.Sub(now) > rollCallLasts {
				r.Until = now.Add(rollCallLasts)
			}
		}
		if state.Renewed {
			own.Renewal = &renewal{At: now, Lags: state.Lags}
			if !state.Queued {
				own.Renewal.Until = now.Add(silentFor)
			}
		}
		ahead := time.Until(now)
		own.shift(ahead - shifted)
		own.Until, shifted = now.Add(lasts), ahead
		all[process] = own
		return nil
	})
	return erased, err
}

func summaryOf(sub Subscription, state *consume.Snapshot) summary {
	var each Failing
	for i := range state.Failing {
		each.Causes = append(each.Causes, failureOf(sub, &state.Failing[i]))
	}
	own := summary{Failing: Failing{More: state.More}, Member: &state.Member, Renews: state.Renews}
	if own.Add(each); len(own.Causes) > mostCauses {
		own.Failing = Failing{Causes: own.Causes[:mostCauses], More: true}
	}
	return own
}

// hideErrors is for a process that cannot learn of erasures. The titles of the causes stay.
func (s summary) hideErrors() {
	for i := range s.Causes {
		s.Causes[i].Example.Error = ""
	}
	for _, t := range s.troubles() {
		t.Example.Error = ""
	}
}

// erased returns those of events that an operator has erased.
func (s *Summaries) erased(ctx context.Context, sub Subscription, events []consume.Example) ([]consume.Example, error) {
	if len(events) == 0 {
		return nil, nil
	}
	ids := make([]string, len(events))
	for i, e := range events {
		ids[i] = e.ID
	}
	q := new(dialect.Query)
	q.Add(`SELECT source, event_id FROM seambus_audit WHERE action = 'erase' AND grp = ? AND topic = ? AND `, sub.Group, sub.Topic)
	q.In(`event_id`, ids)
	return dbpool.Collect(ctx, s.run, s.db, func(rows *sql.Rows) (e consume.Example, err error) {
		err = rows.Scan(&e.Source, &e.ID)
		return e, err
	}, q.String(), q.Args...)
}

// Leave removes the summary of a process.
func (s *Summaries) Leave(ctx context.Context, sub Subscription, process string) error {
	return s.row(sub).Update(ctx, func(all map[string]summary, _ time.Time) error {
		delete(all, process)
		return nil
	})
}

// Missing returns those of subs that do not have a lasting summary of a process.
func (s *Summaries) Missing(ctx context.Context, subs []Subscription, process string) ([]Subscription, error) {
	has := make(map[Subscription]bool)
	err := s.each(ctx, subs, func(sub Subscription, text string, now time.Time) {
		own := liveParts[summary](text, now)[process]
		has[sub] = own.lasting(now)
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(subs), func(sub Subscription) bool { return has[sub] }), nil
}

// Reported is the sum of the summaries of a subscription.
type Reported struct {
	Failing

	// Members begin with the process that has started last. A summary of the first format names none.
	Members []consume.Member
	// Silent begins with the process that has been silent for longest.
	Silent []Silent
}

// Silent is a process that no longer reaches the database, and has not ended regularly.
type Silent struct {
	Host  string
	Since time.Time // of its last write
}

// Reported returns what the processes of each of subs have reported, with times of this process's clock.
func (s *Summaries) Reported(ctx context.Context, subs []Subscription) (map[Subscription]Reported, error) {
	found := make(map[Subscription]Reported)
	silent := make(map[string]Silent)
	processes := make(map[Subscription][]string)
	err := s.each(ctx, subs, func(sub Subscription, text string, now time.Time) {
		var sum Reported
		for process, part := range liveParts[summary](text, now) {
			processes[sub] = append(processes[sub], process)
			if r := part.Renewal; r != nil && part.Member != nil && now.Sub(r.At) > silentAfter && r.Until.After(now) {
				silent[process] = Silent{Host: part.Member.Host, Since: r.At.Add(time.Since(now))}
			}
			if !part.memberUntil().After(now) {
				continue
			}
			if m := part.Member; !part.Until.After(now) {
				part.Failing, m.Calls, m.Outage, m.Watchers = Failing{}, consume.Calls{}, nil, nil
			}
			part.shift(time.Since(now))
			if sum.Add(part.Failing); part.Member != nil {
				sum.Members = append(sum.Members, *part.Member)
			}
		}
		slices.SortFunc(sum.Members, func(a, b consume.Member) int {
			return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(a.Host, b.Host))
		})
		found[sub] = sum
	})
	for sub, sum := range found {
		for _, process := range processes[sub] {
			if one, is := silent[process]; is {
				sum.Silent = append(sum.Silent, one)
			}
		}
		slices.SortFunc(sum.Silent, func(a, b Silent) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Host, b.Host)) })
		found[sub] = sum
	}
	return found, err
}

// each reads the rows of subs with one statement.
func (s *Summaries) each(ctx context.Context, subs []Subscription, fn func(sub Subscription, text string, now time.Time)) error {
	if len(subs) == 0 {
		return nil
	}
	byKey := make(map[string]Subscription)
	for _, sub := range subs {
		byKey[summaryKey(sub)] = sub
	}
	q := new(dialect.Query)
	q.Add(`SELECT grp, shares, ` + dialect.NowMicros + ` FROM seambus_rates WHERE `)
	q.In(`grp`, slices.Sorted(maps.Keys(byKey)))
	return s.run.Rows(ctx, s.db, func(rows *sql.Rows) error {
		var key, text string
		var micros int64
		if err := rows.Scan(&key, &text, &micros); err != nil {
			return err
		}
		fn(byKey[key], text, dialect.Time(micros))
		return nil
	}, q.String(), q.Args...)
}

// EachError calls fn for each event whose error a summary of subs has, also if the summary has expired.
func (s *Summaries) EachError(ctx context.Context, subs []Subscription, fn func(Subscription, consume.Example)) error {
	return s.each(ctx, subs, func(sub Subscription, text string, _ time.Time) {
		for _, part := range liveParts[summary](text, time.Time{}) {
			for _, e := range part.errors() {
				fn(sub, e)
			}
		}
	})
}

// Erase removes the errors of an event from the summaries, and the summaries that have expired. Call it
// after the erasure is in the audit. Then no process writes the error again.
func (s *Summaries) Erase(ctx context.Context, sub Subscription, source, id string) error {
	exists := false
	if err := s.each(ctx, []Subscription{sub}, func(Subscription, string, time.Time) { exists = true }); err != nil || !exists {
		return err // a process creates the row before it reads the audit
	}
	return s.row(sub).Update(ctx, func(all map[string]summary, _ time.Time) error {
		for process, part := range all {
			all[process] = part.without(consume.Example{Source: source, ID: id})
		}
		return nil
	})
}
