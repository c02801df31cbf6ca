package experiments

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

// The metrics of "recovery-ids".
const (
	redriveTime = "ms/redrive"
	discardTime = "ms/discard"
)

func recoveryIDs() frame.Experiment {
	return frame.Experiment{
		Name:     "recovery-ids",
		Question: "Do the inbox's ids slow down a redrive or a discard?",
		How: "A group has 100 dead letters that do not hold their keys, so a redrive must look for later events. Then it stores a million ids " +
			"of other keys, or a thousand. One order redrives 50 letters, and another one discards 50. The times are for one letter.",
		Needs:  []string{frame.Postgres},
		Metric: redriveTime,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, service := range []string{frame.Postgres, frame.MariaDB, stand.SQLite} {
				c := frame.Case{Name: service, Sides: []frame.Side{
					{Name: service + ", many ids", Run: onDatabase(service, behindIDs(frame.Of(size, 2, 100, 1000)))},
					{Name: service + ", few ids", Run: onDatabase(service, behindIDs(1))},
				}}
				if service == frame.MariaDB {
					c.Needs = []string{service}
				}
				cases = append(cases, c)
			}
			return cases
		},
	}
}

func behindIDs(thousands int) func(context.Context, *stand.Database) (frame.Sample, error) {
	const letters = 50
	return func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		db, err := d.OpenSized(2)
		if err != nil {
			return nil, err
		}
		in, err := inbox.New(db, inbox.WithMigrate())
		for n := 0; n < 2*letters && err == nil; n++ {
			env := event.Envelope{ID: strconv.Itoa(n), Source: "shop", Type: "order.placed", PartitionKey: strconv.Itoa(n)}
			err = in.Put(ctx, &event.DeadLetter{
				Message: env.Message(), Topic: "orders", Group: "billing", ID: env.ID, Source: env.Source, Key: env.PartitionKey,
				Class: []string{redriveTime, discardTime}[n%2], Time: time.Now(),
			})
		}
		if err != nil {
			return nil, err
		}
		now := "now()"
		if d.Service == stand.SQLite {
			now = strconv.FormatInt(time.Now().UnixMicro(), 10)
		}
		if _, err := db.ExecContext(ctx, fmt.Sprintf(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
WITH RECURSIVE n (i) AS (SELECT 1000 UNION ALL SELECT i + 1 FROM n WHERE i < 1999)
SELECT 'billing', 'shop', concat('e', a.i, b.i), 'orders', concat('k', a.i, b.i), %s FROM n a, n b WHERE a.i < %d`, now, 1000+thousands)); err != nil {
			return nil, err
		}
		sample := make(frame.Sample)
		for metric, give := range map[string]func(context.Context, inbox.Order) (inbox.Outcome, error){redriveTime: in.Redrive, discardTime: in.Discard} {
			began := time.Now()
			if out, err := give(ctx, inbox.Order{Filter: inbox.Filter{Class: metric}, By: "ada", Why: "corrected"}); err != nil || out.Done != letters {
				return nil, fmt.Errorf("%d of %d letters changed: %w", out.Done, letters, err)
			}
			sample[metric] = time.Since(began).Seconds() * 1000 / letters
		}
		return sample, nil
	}
}
