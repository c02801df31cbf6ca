package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Work is the kind of a backfill.
type Work int

// The kinds of backfills.
const (
	WorkUnknown  Work = iota // the database user may not read seambus_backfills
	WorkBackfill             // a new group gets past events
	WorkRepair               // a group gets events that it has missed
	WorkAgain                // a group handles events again; see [Backfills.ParkAgain]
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
func (s *Backfills) Unfinished(ctx context.Context, q dialect.Querier, sub Subscription) (w Work, since time.Time, err error) {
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
	b, _, err := s.Find(ctx, q, sub.Group, sub.Topic)
	if dialect.TroubleOf(err) == dialect.Denied {
		return WorkUnknown, dialect.Time(began), nil
	}
	return b.Work(), dialect.Time(began), err
}

// Work returns the kind of a backfill. Only [Backfills.Unfinished] can tell [WorkAgain] from [WorkRepair].
func (b *Backfill) Work() Work {
	if b.Position == metadata.RepairPosition {
		return WorkRepair
	}
	return WorkBackfill
}

// ErrNoReplay is the reason why an operator may not park events for a group.
var ErrNoReplay = errors.New("the group is a Watermill router that does not replay parked events, so " +
	"their keys would be blocked: add a handler for Inbox.Replay, or run the group with a bus")

// A process names a topic in the retentions only if it replays the topic's parked events. A router
// that replays nothing stores the empty topic.
const storedTopics = `SELECT topic FROM seambus_retentions WHERE grp = $1`

// Replays reports whether a process of a subscription is known to replay parked events. It returns
// [ErrNoReplay] if the group is known to replay none. A group may replay without having stored
// anything: it lacks the right, or does not call Inbox.Run.
func (s *Backfills) Replays(ctx context.Context, sub Subscription) (bool, error) {
	topics, err := dbpool.Collect(ctx, s.Runner, s.db, dbpool.Column[string], storedTopics, sub.Group)
	return replays(sub.Topic, topics, err)
}

// Replays is [Backfills.Replays] for a reader.
func (s *GroupReader) Replays(ctx context.Context) (bool, error) {
	var topic string
	var topics []string
	err := s.tables.Each(ctx, storedTopics, []any{s.Group}, []any{&topic}, func() { topics = append(topics, topic) })
	return replays(s.Topic, topics, err)
}

func replays(topic string, stored []string, err error) (bool, error) {
	switch {
	case dialect.TroubleOf(err) == dialect.Denied: // the orders of this user keep working
		return false, nil
	case err == nil && topic != "" && slices.Equal(stored, []string{""}):
		return false, ErrNoReplay
	}
	return slices.Contains(stored, topic), err
}
