package inboxstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
)

// A failing event waits in the inbox or on the broker. In the inbox its row has the error. Those on the
// broker are in the [Summaries] of the processes.

// A reading searches the latest searchedRows parked events that have an error, and decodes at most
// decodedRows of them.
const (
	searchedRows = 10_000
	decodedRows  = 1000
)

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

	// Summaries of the first format lack the following fields.
	Class string `json:"class,omitempty"`
	// Unavailable is true if the handler has said that a system is unavailable.
	Unavailable bool `json:"unavailable,omitempty"`
	// Names has a digest of each event's id, so that an event counts once if several processes have tried it.
	Names   []string        `json:"names,omitempty"`
	Example consume.Example `json:"example,omitzero"`
}

// Add adds the events of other to f.
func (f *Failure) Add(other *Failure) {
	if f.Events == 0 {
		*f = *other
		f.Names = slices.Clone(f.Names)
		return
	}
	f.Events += other.Events
	f.First, f.Repeated = earlier(f.First, other.First), earlier(f.Repeated, other.Repeated)
	f.Last, f.Newest = later(f.Last, other.Last), later(f.Newest, other.Newest)
	f.Names = append(f.Names, other.Names...)
	if f.Example.ID == "" {
		f.Class, f.Unavailable, f.Example = other.Class, other.Unavailable, other.Example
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

// Failing are the failing events of a subscription. Databases contain it as JSON.
type Failing struct {
	// Causes begin with the largest.
	Causes []Failure `json:"causes"`
	// More is true if not all events were counted.
	More bool `json:"more,omitempty"`
}

// Add adds the events of other to f. An event that both have counts once, for its latest cause.
func (f *Failing) Add(other Failing) {
	all := slices.Concat(f.Causes, other.Causes)
	slices.SortStableFunc(all, func(a, b Failure) int { return b.Last.Compare(a.Last) })
	byCause, counted := make(map[string]Failure), make(map[string]string) // the cause by the event's name
	for i := range all {
		c, sum := all[i], byCause[all[i].Cause]
		c.Names = nil
		for _, name := range all[i].Names {
			if cause, twice := counted[name]; !twice {
				c.Names, counted[name] = append(c.Names, name), c.Cause
			} else if c.Events--; cause == c.Cause {
				c.Repeated = earlier(c.Repeated, c.First)
			}
		}
		if sum.Add(&c); sum.Events > 0 {
			byCause[c.Cause] = sum
		}
	}
	f.More = f.More || other.More
	f.Causes = slices.SortedFunc(maps.Values(byCause), func(a, b Failure) int { return cmp.Or(b.Events-a.Events, cmp.Compare(a.Cause, b.Cause)) })
}

func failureOf(sub Subscription, e *consume.Failing) Failure {
	name := sha256.Sum256([]byte(e.Source + "\x00" + e.ID))
	f := Failure{
		Cause: causeOf(sub.Group, sub.Topic, e.Type, e.Class, e.Error), Title: CauseTitle(e.Error),
		Events: 1, First: e.First, Last: e.Last, Newest: e.First,
		Class: e.Class, Unavailable: e.Unavailable, Names: []string{base64.RawStdEncoding.EncodeToString(name[:6])}, Example: e.Example,
	}
	if e.Repeated {
		f.Repeated = e.First
	}
	return f
}

// FailingParked returns the failing events that wait in the inbox. It leaves out those whose handler has asked
// for the delay.
func (in *Inspector) FailingParked(ctx context.Context, sub Subscription) (sum Failing, _ error) {
	for _, state := range []string{"ready", "applying"} {
		var found Failing
		read := 0
		err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error {
			var p Parked
			var text sql.NullString
			if err := rows.Scan(&p.Source, &p.ID, &p.Key, &p.Type, &p.Revision, &text); err != nil {
				return err
			}
			read++
			w, err := decodeWaiting(text, p.Revision)
			if w.Failed() && w.BySchedule {
				found.Causes = append(found.Causes, failureOf(sub, &consume.Failing{
					Example: consume.Example{Source: p.Source, ID: p.ID, Key: p.Key, Error: w.Last.Reason},
					Type:    p.Type, Class: w.Last.Class, Unavailable: w.Unavailable,
					Repeated: !w.Since.IsZero(), First: earlier(w.Since, w.Last.Time), Last: w.Last.Time,
				}))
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
