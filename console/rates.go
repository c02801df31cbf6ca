package console

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/transport"
)

const (
	chartMinutes = 60
	// A part of a minute gives an estimate only if it is this long, or has this many events.
	shortestSample = 10 * time.Second
	smallestSample = 100
)

// rates remembers how many events the groups of an inbox have handled in each minute of the last hour.
// A reading sees only the latest [dialect.RateRows] events. These cover the whole hour of a quiet
// inbox. For a busy one, each reading adds a sample.
type rates struct {
	in *inbox.Inbox

	mu      sync.Mutex
	minutes map[int64]sample // by minutes since 1970
	latest  int64            // the minute of the latest reading
}

// sample counts the events of a part of a minute.
type sample struct {
	length  time.Duration
	handled map[transport.Subscription]int64
}

// run reads regularly until ctx ends.
func (r *rates) run(ctx context.Context) {
	for {
		select {
		case <-time.After(status.Every):
			_ = r.read(ctx) // the chart gets a gap, and the overview names an inbox that cannot be read
		case <-ctx.Done():
			return
		}
	}
}

// catchUp reads unless a reading has seen the end of the last minute.
func (r *rates) catchUp(ctx context.Context) error {
	r.mu.Lock()
	current := r.latest == time.Now().Unix()/60
	r.mu.Unlock()
	if current {
		return nil
	}
	return r.read(ctx)
}

func (r *rates) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, status.Every)
	defer cancel()
	now := time.Now()
	latest, err := r.in.LatestHandled(ctx, inbox.HandledFilter{Limit: dialect.RateRows})
	if err == nil {
		r.add(latest, now)
	}
	return err
}

// add keeps the longest sample of each minute. latest begins with the newest event.
func (r *rates) add(latest []inbox.Handled, now time.Time) {
	var from time.Time // latest has all events since then
	if len(latest) == dialect.RateRows {
		from = latest[len(latest)-1].At
	}
	handled, total := make(map[int64]map[transport.Subscription]int64), make(map[int64]int)
	for i := range latest {
		e, n := &latest[i], latest[i].At.Unix()/60
		if handled[n] == nil {
			handled[n] = make(map[transport.Subscription]int64)
		}
		if total[n]++; !e.Dropped {
			handled[n][transport.Subscription{Topic: e.Topic, Group: e.Group}]++
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = now.Unix() / 60
	first := r.latest - chartMinutes
	maps.DeleteFunc(r.minutes, func(n int64, _ sample) bool { return n < first })
	for n := first; n <= first+chartMinutes; n++ {
		begin := time.Unix(n*60, 0)
		length := min(now.Sub(begin), time.Minute)
		if from.After(begin) {
			length -= from.Sub(begin)
		}
		telling := length >= shortestSample || length > 0 && total[n] >= smallestSample
		if telling && length >= r.minutes[n].length {
			r.minutes[n] = sample{length, handled[n]}
		}
	}
}

// lastHour returns the events of each finished minute, oldest first. It is negative for a minute
// without a sample.
func (r *rates) lastHour(sub transport.Subscription, now time.Time) []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	hour, first := make([]int64, chartMinutes), now.Unix()/60-chartMinutes
	for i := range hour {
		hour[i] = -1
		if s, seen := r.minutes[first+int64(i)]; seen {
			hour[i] = s.handled[sub] * int64(time.Minute) / int64(s.length)
		}
	}
	return hour
}
