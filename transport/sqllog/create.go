package sqllog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/store/loggroups"
	"github.com/seambus/seambus/transport"
)

var _ transport.Creator = (*Settings)(nil)

// CreateMissing creates the topics and groups of needs. The log then keeps events for these groups.
// It creates the tables only if Open does: on SQLite, and with Migrate. See [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	if needs.Database == nil {
		return errNoDatabases
	}
	db, err := needs.Database(s.Database)
	if err != nil {
		return err
	}
	tables, err := s.tables(db)
	if err != nil {
		return err
	}
	version := func() (int, error) { return dbschema.Of(tables.Dialect).Applied(ctx, db, dialect.SetLog, s.Prefix) }
	before, err := version()
	if err != nil {
		return err
	}
	t, err := open(ctx, db, s, WithLogger(needs.Logger))
	if err != nil {
		return err
	}
	after, err := version()
	if after > before {
		needs.Changed(fmt.Sprintf("migrated the tables of the log from version %d to %d", before, after))
	}
	if err == nil {
		err = t.createTopics(ctx, needs)
	}
	if err == nil {
		err = t.createGroups(ctx, needs)
	}
	return errors.Join(err, t.Close())
}

func (t *Transport) createTopics(ctx context.Context, needs transport.Needs) error {
	var changed, found together.Texts
	errs := together.Each(needs.Topics(), func(name string) error {
		before, err := t.countPartitions(ctx, name)
		if err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
		topic, err := t.topic(ctx, name)
		if err != nil {
			return fmt.Errorf("create topic %s: %w", name, err)
		}
		if before == 0 {
			changed.Add("created topic " + name)
		}
		found.Add(fmt.Sprintf("topic %s exists (partitions: %d)", name, topic.partitions))
		return nil
	})
	changed.Report(needs.Changed)
	found.Report(needs.Found)
	return cmp.Or(errs...) // the others mostly have the same cause
}

// createGroups leaves existing groups alone, because enterGroup would replace their retention.
func (t *Transport) createGroups(ctx context.Context, needs transport.Needs) error {
	groups, err := t.store.groups(ctx)
	if err != nil {
		return fmt.Errorf("list the groups: %w", err)
	}
	var changed, found together.Texts
	errs := together.Each(needs.Subscriptions, func(sub transport.Subscription) error {
		what := fmt.Sprintf("group %s of topic %s", sub.Group, sub.Topic)
		if !slices.ContainsFunc(groups, func(g loggroups.Group) bool { return g.Topic == sub.Topic && g.Name == sub.Group }) {
			if err := t.enterGroup(ctx, sub.Topic, sub.Group); err != nil {
				return fmt.Errorf("create %s: %w", what, err)
			}
			changed.Add("created " + what)
		}
		found.Add(what + " exists")
		return nil
	})
	changed.Report(needs.Changed)
	found.Report(needs.Found)
	return cmp.Or(errs...)
}
