package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// memberLasts is how long a process counts as a member after its last renewal. It is longer than
// silentAfter, because on SQLite a renewal waits for the handlers.
const memberLasts = 90 * time.Second

// Presence is what the summaries tell about the processes of a subscription.
type Presence struct {
	// GroupState counts the processes that renew a summary. Members is -1 if none does, and one of Hosts
	// may run without renewals. Lag and Oldest are -1 unless the broker runs in each member's process.
	transport.GroupState

	// Reports is true if a process has ever written a summary. A plain router writes none.
	Reports bool
	// Hosts names the processes that have not removed their summary. They run, or were killed.
	Hosts []string
}

// Presences has the summaries of all subscriptions, because a process renews only one of its own.
type Presences struct {
	now      time.Time
	rows     map[string]map[string]summary // by [summaryKey] and process
	renewals map[string]*renewal           // by process
}

// Presences reads one row for each subscription.
func (s *Subscriptions) Presences(ctx context.Context) (*Presences, error) {
	return readPresences(ctx, s.run.Runner, s.run.db)
}

func readPresences(ctx context.Context, run *dbpool.Runner, q dialect.Querier) (*Presences, error) {
	all := &Presences{rows: make(map[string]map[string]summary), renewals: make(map[string]*renewal)}
	err := run.Rows(ctx, q, func(rows *sql.Rows) error {
		var key, text string
		var micros int64
		err := rows.Scan(&key, &text, &micros)
		all.now = dialect.Time(micros)
		all.rows[key] = liveParts[summary](text, all.now)
		for process, part := range all.rows[key] {
			if part.Renewal != nil {
				all.renewals[process] = part.Renewal
			}
		}
		return err
	}, `SELECT grp, shares, `+dialect.NowMicros+` FROM seambus_rates WHERE grp LIKE $1`, "%"+summarySuffix)
	return all, err
}

// Of returns the presence of a subscription.
func (all *Presences) Of(sub Subscription) Presence {
	parts, reports := all.rows[summaryKey(sub)]
	p := Presence{Reports: reports}
	mayRun, allLocal := false, true
	for process, part := range parts {
		if part.Member == nil {
			p.Hosts = append(p.Hosts, process)
		} else {
			p.Hosts = append(p.Hosts, part.Member.Host)
		}
		switch r := all.renewals[process]; {
		case r == nil:
			mayRun = mayRun || !part.Renews
		case all.now.Sub(r.At) <= memberLasts:
			lag, local := r.Lags[sub.Topic+"/"+sub.Group]
			p.Members, p.Lag, p.Oldest = p.Members+1, p.Lag+lag.Events, max(p.Oldest, lag.Oldest)
			allLocal = allLocal && local
		}
	}
	if p.Members == 0 || !allLocal {
		p.Lag, p.Oldest = -1, -1
	}
	if p.Members == 0 && mayRun {
		p.Members = -1
	}
	return p
}
