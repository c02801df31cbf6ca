package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/metadata"
)

// Work is the kind of a backfill.
type Work int

// The kinds of backfills.
const (
	WorkUnknown  Work = iota // the database user may not read seambus_backfills
	WorkBackfill             // a new group gets past events
	WorkRepair               // a group gets events that it has missed
	WorkAgain                // a group handles events again; see [Store.ParkAgain]
)

// Name returns what the manual calls the work, with its article.
func (w Work) Name() string {
	return [...]string{"a backfill or repair", "a backfill", "a repair", "a backfill of handled events"}[w]
}

// Remedy says how to finish the work. It does not recommend --end, because live events would then
// overtake those that are not parked yet.
func (w Work) Remedy() string {
	commands := [...]string{"that command", "`seambus backfill`", "`seambus verify --repair`", "`seambus backfill --again`"}
	return "if it was interrupted, repeat " + commands[w] + " with the same flags"
}

// Unfinished returns the work for which the live events of a subscription wait, and since when. The
// time is zero if they do not wait. Do not call it in a transaction that lacks the right to read
// seambus_backfills.
func (s *Store) Unfinished(ctx context.Context, q dialect.Querier, sub Subscription) (w Work, since time.Time, err error) {
	var upTo, began int64
	err = s.Row(ctx, q, `SELECT up_to, {micros since} FROM seambus_held WHERE `+ofLane, sub.Group, sub.Topic, everyKey).Scan(&upTo, &began)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return WorkUnknown, since, nil
	case err != nil:
		return WorkUnknown, since, err
	case upTo == 0:
		return WorkAgain, dialect.Time(began), nil
	}
	b, _, err := s.Backfill(ctx, q, sub.Group, sub.Topic)
	if dialect.TroubleOf(err) == dialect.Denied {
		return WorkUnknown, dialect.Time(began), nil
	}
	return b.Work(), dialect.Time(began), err
}

// Work returns the kind of a backfill. Only [Store.Unfinished] can tell [WorkAgain] from [WorkRepair].
func (b *Backfill) Work() Work {
	if b.Position == metadata.RepairPosition {
		return WorkRepair
	}
	return WorkBackfill
}

// ErrNoReplay is the reason why an operator may not park events for a group.
var ErrNoReplay = errors.New("no process of the group is known to replay parked events, so their keys would stop: " +
	"run the group with a bus of this release, which needs its rights on seambus_retentions; " +
	"or give its Watermill router a handler for Inbox.Replay, and call Inbox.Run")

// Consumer is what the stored retentions say about the processes of a subscription.
type Consumer int

// A process names a topic in the retentions only if it replays the topic's parked events.
const (
	// ConsumerUnknown is a group that has stored nothing: it has never run, runs an early release, or
	// does not call Inbox.Run.
	ConsumerUnknown  Consumer = iota
	ConsumerReplays           // of this topic
	ConsumerOfOthers          // replays other topics only
	ConsumerPlain             // a Watermill router that replays nothing
)

// ConsumerOf returns what is known about the processes of a subscription. If the database user may
// not read it, the answer is [ConsumerReplays], so that the orders of this user keep working.
func (s *Store) ConsumerOf(ctx context.Context, sub Subscription) (Consumer, error) {
	topics, err := dialect.Collect(ctx, s.Runner, s.db, dialect.Column[string], `SELECT topic FROM seambus_retentions WHERE grp = $1`, sub.Group)
	switch {
	case dialect.TroubleOf(err) == dialect.Denied, slices.Contains(topics, sub.Topic):
		return ConsumerReplays, nil
	case len(topics) == 0:
		return ConsumerUnknown, err
	case len(topics) == 1 && topics[0] == "":
		return ConsumerPlain, err
	}
	return ConsumerOfOthers, err
}
