// Package quiet lets the test kit spare a process the statements of its idle time. In virtual time nothing
// waits, so these statements are all that a long idle time costs.
//
// The hints are in the context, because they cross the test's own code on their way to a bus. Without
// hints, nothing is left out.
package quiet

import (
	"context"
	"database/sql"
	"time"
)

// sweepEvery is the time between sweeps while the test cannot look at their results.
const sweepEvery = 24 * time.Hour

// Hints has what the test kit knows, and a process cannot know.
type Hints interface {
	// Commits counts the transactions that may have changed db. known is false for a database that the
	// kit cannot observe.
	Commits(db *sql.DB) (n int64, known bool)
	// Asleep returns how much longer the test sleeps.
	Asleep() time.Duration
}

type hintsKey struct{}

// With returns a context with hints, and with [RarePolls].
func With(ctx context.Context, h Hints) context.Context {
	return context.WithValue(RarePolls(ctx), hintsKey{}, h)
}

type rareKey struct{}

// RarePolls returns a context for a process that need not expect work from other processes soon.
func RarePolls(ctx context.Context) context.Context { return context.WithValue(ctx, rareKey{}, true) }

// LongestPoll returns the longest time between two polls for the work of other processes.
func LongestPoll(ctx context.Context) time.Duration {
	if ctx.Value(rareKey{}) != nil {
		return 5 * time.Minute
	}
	return time.Second
}

// Watch belongs to one loop that polls a database.
type Watch struct {
	hints   Hints
	db      *sql.DB
	commits int64
	sweptAt time.Time
}

// NewWatch returns a watch with the hints of ctx.
func NewWatch(ctx context.Context, db *sql.DB) *Watch {
	hints, _ := ctx.Value(hintsKey{}).(Hints)
	return &Watch{hints: hints, db: db, commits: -1}
}

// SkipsPoll reports whether the database is known to be unchanged since the previous call. After false,
// the caller must poll.
func (w *Watch) SkipsPoll() bool {
	if w.hints == nil {
		return false
	}
	before := w.commits
	var known bool
	w.commits, known = w.hints.Commits(w.db)
	return known && w.commits == before
}

// SkipsSweep reports whether a sweep may be left out. It returns false once a day, and during the whole
// last day of the test's sleep, so the test wakes up to the same rows. After false, the caller must sweep.
func (w *Watch) SkipsSweep() bool {
	if w.hints != nil && w.hints.Asleep() > sweepEvery && time.Since(w.sweptAt) < sweepEvery {
		return true
	}
	w.sweptAt = time.Now()
	return false
}

// SkipsRenewal reports whether a sign of life may be left out, because only other processes read it.
func (w *Watch) SkipsRenewal() bool { return w.hints != nil }
