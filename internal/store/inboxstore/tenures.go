package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
)

// The audit log records when a subscription was retired, and when it ran again. Its settings could not,
// because a process of an earlier release drops the fields that it does not know. The detail of a
// retirement is its [fate.Tenure] Reached. Two processes may write the same entry.
const (
	actionRetire = "retire"
	actionRevive = "revive"

	tenureEntries = ` FROM seambus_audit {index seambus_audit_event} WHERE event_id = '' AND action IN ('` + actionRetire + `', '` + actionRevive + `')`
)

// Retired returns the subscriptions that were retired and have not run since.
func (s *Subscriptions) Retired(ctx context.Context) (map[Subscription]bool, error) {
	all := make(map[Subscription]bool)
	return all, s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var sub Subscription
		var action string
		err := rows.Scan(&sub.Group, &sub.Topic, &action)
		if delete(all, sub); action == actionRetire {
			all[sub] = true
		}
		return err
	}, `SELECT grp, topic, action`+tenureEntries+` ORDER BY seq`)
}

// Reading returns how far a subscription has read, by the database's clock. The result is zero if
// the subscription has stored no settings.
func (s *Subscriptions) Reading(ctx context.Context, sub Subscription) (consume.Reading, error) {
	stored, _, err := s.types(ctx, sub)
	if errors.Is(err, sql.ErrNoRows) {
		return consume.Reading{}, nil
	}
	return decodeTypes([]byte(stored)).Reading, err
}

// Retire records that a subscription no longer runs on this inbox. r is the result of
// [Subscriptions.Reading].
func (s *Subscriptions) Retire(ctx context.Context, sub Subscription, r consume.Reading) error {
	var detail string
	if r.Confirmed != 0 {
		detail = time.UnixMicro(r.Confirmed).UTC().Format(time.RFC3339Nano)
	}
	_, err := s.run.Exec(ctx, s.run.db, insertAudit, "seambus", "the service lists the subscription under retired", actionRetire, sub.Group, sub.Topic, "", "", "", detail)
	return err
}

// Revive records that a retired subscription runs on this inbox again.
func (s *Subscriptions) Revive(ctx context.Context, sub Subscription) error {
	_, err := s.run.Exec(ctx, s.run.db, insertAudit, "seambus", "the retired subscription is running again", actionRevive, sub.Group, sub.Topic, "", "", "", "")
	return err
}

// readTenures sets the tenures and the gaps of the subscriptions that have stored their settings.
func (in *Reader) readTenures(ctx context.Context) error {
	known := make(map[Subscription]*GroupReader)
	for _, s := range in.Subscriptions {
		known[Subscription{s.Group, s.Topic}] = s
		s.Tenures = []fate.Tenure{{Began: s.Facts.Began}}
	}
	var sub Subscription
	var action, detail string
	var at int64
	err := in.tables.Each(ctx, `SELECT grp, topic, action, detail, {micros at}`+tenureEntries+` ORDER BY seq`, nil,
		[]any{&sub.Group, &sub.Topic, &action, &detail, &at}, func() {
			if s := known[sub]; s != nil {
				s.addTenureEntry(action, detail, in.tables.Time(at))
			}
		})
	if dialect.TroubleOf(err) == dialect.Denied { // no repair is possible then; see [GroupReader.Forgotten]
		return nil
	}
	for _, s := range in.Subscriptions {
		s.Facts.Gaps = fate.GapsOf(s.Tenures)
	}
	return err
}

func (s *GroupReader) addTenureEntry(action, detail string, at time.Time) {
	switch last := &s.Tenures[len(s.Tenures)-1]; {
	case action == actionRetire && last.Retired.IsZero():
		if last.Retired = at; last.Began.After(at) { // it first ran without the privileges to store its settings
			last.Began = time.Time{}
		}
		if reached, err := time.Parse(time.RFC3339Nano, detail); err == nil {
			last.Reached = s.tables.Time(reached.UnixMicro())
		}
	case action == actionRevive && !last.Retired.IsZero():
		s.Tenures = append(s.Tenures, fate.Tenure{Began: at})
	}
}
