package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Pause is a subscription that an operator has paused.
type Pause struct {
	Group, Topic, By, Why string
	At                    time.Time
}

// Pauses returns the paused subscriptions.
func (s *Subscriptions) Pauses(ctx context.Context) ([]Pause, error) {
	return dbpool.Collect(ctx, s.run.Runner, s.run.db, func(rows *sql.Rows) (p Pause, err error) {
		var at int64
		err = rows.Scan(&p.Group, &p.Topic, &p.By, &p.Why, &at)
		p.At = dialect.Time(at)
		return p, err
	}, `SELECT grp, topic, who, why, {micros at} FROM seambus_pauses ORDER BY grp, topic`)
}

// Pause pauses a subscription. It reports false if the subscription is paused already.
func (s *Subscriptions) Pause(ctx context.Context, tx *sql.Tx, p *Pause) (bool, error) {
	return s.run.change(ctx, tx, `INSERT INTO seambus_pauses (grp, topic, who, why, at) VALUES ($1, $2, $3, $4, {now})
ON CONFLICT (grp, topic) DO NOTHING`, p.Group, p.Topic, p.By, p.Why)
}

// Resume ends a pause. It reports false if the subscription is not paused.
func (s *Subscriptions) Resume(ctx context.Context, tx *sql.Tx, p *Pause) (bool, error) {
	return s.run.change(ctx, tx, `DELETE FROM seambus_pauses WHERE grp = $1 AND topic = $2`, p.Group, p.Topic)
}
