package inboxstore

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// One process writes when an event was parked and when it is due, and another one compares these
// times. So both use the database's clock. On SQLite this is the clock of the machine.

// Now returns the database's time.
func (s *database) Now(ctx context.Context, q dialect.Querier) (time.Time, error) {
	if !s.Shared() {
		return time.Now(), nil
	}
	var micros int64
	err := s.Row(ctx, q, `SELECT `+dialect.NowMicros).Scan(&micros)
	return dialect.Time(micros), err
}

// Ago returns the database's time minus d.
func (s *database) Ago(ctx context.Context, d time.Duration) (time.Time, error) {
	now, err := s.Now(ctx, s.db)
	return now.Add(-d), err
}

// age returns the time between two columns with microseconds since 1970.
func age(then, now int64) time.Duration { return time.UnixMicro(now).Sub(time.UnixMicro(then)) }

// onDatabaseClock converts a time of this process. It changes nothing if the clocks differ by less
// than the query takes.
func (s *database) onDatabaseClock(ctx context.Context, q dialect.Querier, t time.Time) (time.Time, error) {
	if t.IsZero() || !s.Shared() {
		return t, nil
	}
	before := time.Now().UnixMicro()
	now, err := s.Now(ctx, q)
	own := min(max(now.UnixMicro(), before), time.Now().UnixMicro())
	return t.Add(now.Sub(time.UnixMicro(own))), err
}
