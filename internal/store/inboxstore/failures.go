package inboxstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// A failing event waits in the inbox or on the broker. In the inbox its row has the error. For those on
// the broker, each process writes a summary into the subscription's row of seambus_rates.

const (
	// mostCauses limits the causes in the summary of a process.
	mostCauses = 10
	// A reading searches the latest searchedRows parked events that have an error, and decodes at most
	// decodedRows of them.
	searchedRows = 10_000
	decodedRows  = 1000
)

// Failures writes and reads which events of a subscription fail.
type Failures struct {
	db  *sql.DB
	run *dbpool.Runner
}

// NewFailures returns the Failures of the inbox in db. It runs no statement.
func NewFailures(db *sql.DB, d dialect.Dialect) *Failures {
	return &Failures{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience)}
}

// Failure describes failing events with the same cause. Databases contain it as JSON, so the names must
// not change.
type Failure struct {
	Cause  string `json:"cause"`
	Title  string `json:"title"`
	Events int    `json:"events"`
	// First and Last are the times of the first and the latest failure.
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Repeated is the first failure of the earliest event that has failed more than once, or zero.
	Repeated time.Time `json:"repeated,omitzero"`
	// Newest is the first failure of the event that was the last to begin failing.
	Newest time.Time `json:"newest"`
	// Source, ID and Key name a parked event. A summary has none, so an erasure cannot find it.
	Source, ID, Key string `json:"-"`
}

// Add adds the events of other to f.
func (f *Failure) Add(other *Failure) {
	if f.Events == 0 {
		*f = *other
		return
	}
	f.Events += other.Events
	f.First, f.Repeated = earlier(f.First, other.First), earlier(f.Repeated, other.Repeated)
	f.Last, f.Newest = later(f.Last, other.Last), later(f.Newest, other.Newest)
	if f.ID == "" {
		f.Source, f.ID, f.Key = other.Source, other.ID, other.Key
	}
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// shift moves the times of f to another clock.
func (f *Failure) shift(d time.Duration) {
	for _, t := range []*time.Time{&f.First, &f.Last, &f.Repeated, &f.Newest} {
		if !t.IsZero() {
			*t = t.Add(d).UTC()
		}
	}
}

// Failing are the failing events of a subscription. Databases contain it as JSON.
type Failing struct {
	// Causes begin with the largest.
	Causes []Failure `json:"causes"`
	// More is true if not all events were counted.
	More bool `json:"more,omitempty"`
}

// Add adds the events of other to f.
func (f *Failing) Add(other Failing) {
	byCause := make(map[string]Failure)
	for _, c := range slices.Concat(f.Causes, other.Causes) {
		sum := byCause[c.Cause]
		sum.Add(&c)
		byCause[c.Cause] = sum
	}
	f.More = f.More || other.More
	f.Causes = slices.SortedFunc(maps.Values(byCause), func(a, b Failure) int { return cmp.Or(b.Events-a.Events, cmp.Compare(a.Cause, b.Cause)) })
}

func failureOf(sub Subscription, e *consume.Failing) Failure {
	f := Failure{
		Cause: causeOf(sub.Group, sub.Topic, e.Type, e.Class, e.Reason), Title: CauseTitle(e.Reason),
		Events: 1, First: e.First, Last: e.Last, Newest: e.First,
	}
	if e.Repeated {
		f.Repeated = e.First
	}
	return f
}

// summary is the part of one process in a subscription's row. Its times are those of the database.
type summary struct {
	Failing

	Until time.Time `json:"until"`
}

// summaryKey is not the name of a group, and fits the column whatever the names are.
func summaryKey(sub Subscription) string {
	sum := sha256.Sum256([]byte(sub.Group + "\x00" + sub.Topic))
	return hex.EncodeToString(sum[:16]) + "/failing"
}

// Report replaces the summary of a process by one of events, which counts for ttl. Without events it
// removes the summary.
func (s *Failures) Report(ctx context.Context, sub Subscription, process string, events []consume.Failing, more bool, ttl time.Duration) error {
	var each, own Failing
	for i := range events {
		each.Causes = append(each.Causes, failureOf(sub, &events[i]))
	}
	return sharedRow{s.run, s.db, summaryKey(sub)}.update(ctx, func(text string, now time.Time) (string, error) {
		own = Failing{More: more}
		own.Add(each)
		if len(own.Causes) > mostCauses {
			own = Failing{Causes: own.Causes[:mostCauses], More: true}
		}
		for i := range own.Causes {
			own.Causes[i].shift(time.Until(now))
		}
		all := liveSummaries(text, now)
		all[process] = summary{own, now.Add(ttl)}
		if len(events) == 0 {
			delete(all, process)
		}
		changed, err := json.Marshal(all)
		return errtext.ASCIIJSON(changed), err
	})
}

// liveSummaries leaves out those that have expired. A row that cannot be read has none, so that the next
// report replaces it.
func liveSummaries(text string, now time.Time) map[string]summary {
	var all map[string]summary
	if json.Unmarshal([]byte(text), &all) != nil || all == nil {
		return make(map[string]summary)
	}
	maps.DeleteFunc(all, func(_ string, s summary) bool { return !s.Until.After(now) })
	return all
}

// Reported returns what the processes of each of subs have reported.
func (s *Failures) Reported(ctx context.Context, subs []Subscription) (map[Subscription]Failing, error) {
	found, byKey := make(map[Subscription]Failing), make(map[string]Subscription)
	for _, sub := range subs {
		byKey[summaryKey(sub)] = sub
	}
	if len(subs) == 0 {
		return found, nil
	}
	q := new(dialect.Query)
	q.Add(`SELECT grp, shares, ` + dialect.NowMicros + ` FROM seambus_rates WHERE `)
	q.In(`grp`, slices.Sorted(maps.Keys(byKey)))
	err := s.run.Rows(ctx, s.db, func(rows *sql.Rows) error {
		var key, text string
		var micros int64
		if err := rows.Scan(&key, &text, &micros); err != nil {
			return err
		}
		var sum Failing
		now := dialect.Time(micros)
		for _, part := range liveSummaries(text, now) {
			sum.Add(part.Failing)
		}
		for i := range sum.Causes {
			sum.Causes[i].shift(time.Since(now))
		}
		found[byKey[key]] = sum
		return nil
	}, q.String(), q.Args...)
	return found, err
}

// Parked returns the failing events that wait in the inbox. It leaves out those whose handler has asked
// for the delay.
func (s *Failures) Parked(ctx context.Context, sub Subscription) (sum Failing, _ error) {
	for _, state := range []string{"ready", "applying"} {
		var found Failing
		read := 0
		err := s.run.Rows(ctx, s.db, func(rows *sql.Rows) error {
			var p Parked
			var text sql.NullString
			if err := rows.Scan(&p.Source, &p.ID, &p.Key, &p.Type, &p.Revision, &text); err != nil {
				return err
			}
			read++
			w, err := decodeWaiting(text, p.Revision)
			if w.Failed() && w.BySchedule {
				e := consume.Failing{Type: p.Type, Class: w.Last.Class, Reason: w.Last.Reason, First: earlier(w.Since, w.Last.Time), Last: w.Last.Time}
				e.Repeated = !w.Since.IsZero()
				f := failureOf(sub, &e)
				f.Source, f.ID, f.Key = p.Source, p.ID, p.Key
				found.Causes = append(found.Causes, f)
			}
			return err
		}, `SELECT p.source, p.event_id, p.partition_key, p.event_type, p.revision, p.waiting
FROM (SELECT seq FROM seambus_parked {index seambus_parked_groups} WHERE grp = $1 AND state = $3 AND class > ''
  ORDER BY class DESC, parked_at DESC LIMIT $4) n
JOIN seambus_parked p ON p.seq = n.seq WHERE p.topic = $2 AND p.waiting LIKE $6 LIMIT $5`,
			sub.Group, sub.Topic, state, searchedRows, decodedRows, `%"by_schedule":true%`)
		if err != nil {
			return Failing{}, err
		}
		found.More = read == decodedRows
		sum.Add(found)
	}
	return sum, nil
}

// BusiestKey returns the key with the most of the events that a subscription has handled within a time,
// and the numbers of its events and of all. It searches only the inbox's latest ids.
func (in *Inspector) BusiestKey(ctx context.Context, sub Subscription, within time.Duration) (key string, ofKey, all int, _ error) {
	err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error {
		var k sql.NullString
		var n int
		err := rows.Scan(&k, &n)
		if all += n; n > ofKey && k.String != "" {
			key, ofKey = k.String, n
		}
		return err
	}, `SELECT partition_key, count(*) FROM (SELECT grp, topic, partition_key, handled_at FROM seambus_inbox ORDER BY seq DESC LIMIT $3) latest
WHERE grp = $1 AND topic = $2 AND handled_at > {ago $4} GROUP BY partition_key`, sub.Group, sub.Topic, dialect.RateRows, within.Microseconds())
	return key, ofKey, all, err
}
