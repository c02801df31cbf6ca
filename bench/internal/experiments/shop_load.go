package experiments

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// walBytes is the metric for PostgreSQL's write-ahead log.
const walBytes = "WAL B/event"

// requests is the metric for the requests that AWS would bill.
const requests = "requests/event"

// load describes one run of the shop.
type load struct {
	service string
	events  int
	bytes   int           // of an event; default 500
	keys    int           // at most shopKeys, which is the default
	groups  int           // that each get every event; default 1
	delay   time.Duration // of each round trip to PostgreSQL
	work    time.Duration // the handler sleeps for this time
	pool    int32         // the connections of a side; default the constant connections
	disk    bool          // measure the size of Seambus's tables

	compressible bool // the events contain text instead of random letters
}

func (l load) groupCount() int { return cmp.Or(l.groups, 1) }

func (l load) poolSize() int32 { return cmp.Or(l.pool, connections) }

// first returns the number of orders that are placed before the clock starts.
func (l load) first() int { return producers * min(l.events/100+1, 16) }

// side measures the highest rate: producers never wait for the handler.
func (l load) side(name string, start startPath) frame.Side {
	return frame.Side{Name: name, Run: onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		s := &shop{load: l, d: d}
		if err := s.open(ctx, start, l.first()); err != nil {
			return nil, err
		}
		before, walErr := s.walPosition(ctx)
		sample, err := s.measure(ctx, l.events, func() error { return s.sell(ctx, func(i int) bool { return i < l.events }) })
		if err := errors.Join(err, walErr, s.close(ctx)); err != nil {
			return nil, err
		}
		after, err := s.walPosition(ctx) // after the stop, so that the last marks and positions count
		if l.service == frame.Postgres {
			sample[walBytes] = (after - before) / float64(l.events)
		}
		if l.disk {
			err = errors.Join(err, s.addDisk(ctx, sample))
		}
		return sample, err
	})}
}

// measure returns the rate and the cost of work, which handles n events.
func (s *shop) measure(ctx context.Context, n int, work func() error) (frame.Sample, error) {
	metered := func() (frame.Sample, error) {
		before := 0
		if s.path.requests != nil {
			before = s.path.requests()
		}
		meter := frame.Start()
		err := work()
		sample := meter.StopWithServers(n).Only(frame.Rate, frame.MachineCPU, frame.CPU, frame.Allocs, frame.Bytes, frame.RSS)
		if s.path.requests != nil {
			sample[requests] = float64(s.path.requests()-before) / float64(n)
		}
		return sample, err
	}
	link := s.d.Link
	if link == nil {
		return metered()
	}
	before, err := link.Sessions(ctx, s.db)
	if err != nil {
		return nil, err
	}
	tripsBefore, sleptBefore := link.Trips(), link.Slept()
	sample, err := metered()
	if err != nil {
		return nil, err
	}
	made := float64(link.Trips() - tripsBefore)
	sample[frame.Trips] = made / float64(n)
	if link.Delay > 0 && made > 0 {
		sample[frame.Delay] = frame.Millis(link.Slept()-sleptBefore) / made
	}
	after, err := link.Sessions(ctx, s.db)
	if len(after) > 0 {
		sample[frame.SessionCPU] = sample[frame.CPU] + float64(after.Since(before).Microseconds())/float64(n)
	}
	return sample, err
}

// daysKept has the default retention of each table that gets a row for each event.
var daysKept = map[string]float64{"outbox": 21, "log": 1, "inbox": 28}

// addDisk adds the bytes that an event takes in each table with its indexes, and the size that the
// tables reach in an ordinary service. It adds nothing for a side without these tables.
func (s *shop) addDisk(ctx context.Context, sample frame.Sample) error {
	for table, days := range daysKept {
		var size sql.NullFloat64
		err := s.db.QueryRowContext(ctx, `SELECT pg_total_relation_size(to_regclass($1))`, "seambus_"+table).Scan(&size)
		if err != nil || !size.Valid {
			return err
		}
		each := size.Float64 / float64(s.placed.Load())
		sample[table+" B/event"] = each
		sample["GB at 10 events/s"] += each * ordinaryRate * days * (24 * time.Hour).Seconds() / 1e9
	}
	return nil
}

// walPosition returns how many bytes the server has written to its write-ahead log, or 0 on MariaDB.
func (s *shop) walPosition(ctx context.Context) (position float64, err error) {
	if s.d.Service == frame.Postgres {
		err = s.db.QueryRowContext(ctx, `SELECT CAST(pg_current_wal_lsn() - '0/0' AS float8)`).Scan(&position)
	}
	return position, err
}
