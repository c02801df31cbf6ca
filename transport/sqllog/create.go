package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/store/loggroups"
	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Creator = (*Settings)(nil)
	_ transport.Planner = (*Settings)(nil)
)

// CreateMissing creates the topics and groups in needs, so that the log retains events for these
// groups. Like Open, it creates the tables only on SQLite or if Migrate is set. See
// [transport.Creator].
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
		if !hasGroup(groups, sub) {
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

func hasGroup(groups []loggroups.Group, sub transport.Subscription) bool {
	return slices.ContainsFunc(groups, func(g loggroups.Group) bool { return g.Topic == sub.Topic && g.Name == sub.Group })
}

// Plan returns the tables, topics and groups that CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) (all []transport.Resource, _ error) {
	if needs.Database == nil {
		return nil, errNoDatabases
	}
	db, err := needs.Database(s.Database)
	if err != nil {
		return nil, err
	}
	have, err := s.contents(ctx, db)
	if err != nil {
		return nil, err
	}
	if !have.migrated {
		all = append(all, transport.Resource{Kind: "tables", Name: s.Prefix + "log", Exists: have.version > 0})
	}
	for _, topic := range needs.Topics() {
		if !slices.Contains(have.topics, topic) {
			all = append(all, transport.Resource{Kind: "topic", Name: topic, Settings: map[string]any{"partitions": s.Partitions}})
		}
	}
	for _, sub := range needs.Subscriptions {
		if !hasGroup(have.groups, sub) {
			all = append(all, transport.Resource{Kind: "group", Name: sub.Topic + "/" + sub.Group})
		}
	}
	return all, nil
}

// contents is what a database has of the log.
type contents struct {
	version  int
	migrated bool // to the version that this release needs
	topics   []string
	groups   []loggroups.Group
}

// contents returns an error for missing tables that Open would not create. db is nil for a missing file.
func (s *Settings) contents(ctx context.Context, db *sql.DB) (c contents, _ error) {
	if db == nil {
		return c, nil
	}
	tables, err := s.tables(db)
	if err != nil {
		return c, err
	}
	schema := dbschema.Of(tables.Dialect)
	err = schema.Check(ctx, db, dialect.SetLog, s.Prefix)
	c.migrated = err == nil
	if migrates := s.Migrate || tables.CreatesTables(); err != nil && (!migrates || !errors.Is(err, dbschema.ErrSchema)) {
		return c, err
	}
	if c.version, err = schema.Applied(ctx, db, dialect.SetLog, s.Prefix); err != nil || c.version == 0 {
		return c, err
	}
	if c.groups, err = tables.groups(ctx); err != nil {
		return c, err
	}
	err = tables.rows(ctx, func(r *sql.Rows) error {
		var topic string
		err := r.Scan(&topic, new(int), new(int))
		c.topics = append(c.topics, topic)
		return err
	}, allTopics)
	return c, err
}
