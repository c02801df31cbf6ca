package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/outbox"
)

// serviceFlags name the databases of one or more services.
type serviceFlags struct {
	connection
	files []string
}

func (f *serviceFlags) bind(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.files, "config", nil, "take databases and table prefixes from this configuration `FILE`; repeat it for several services"+envHelp)
	f.bindSource(flags)
}

// traced are the services whose events trace and the console show. Their databases have answered.
type traced struct {
	services
	all        []trail.Service
	identities map[any]string // of the tables of each inbox and outbox
}

// open connects to everything that the flags name.
func (f *serviceFlags) open(c *cobra.Command) (_ *traced, err error) {
	t := &traced{identities: make(map[any]string)}
	defer func() {
		if err != nil {
			err = errors.Join(err, t.close())
		}
	}()
	if len(f.files) == 0 {
		return t, f.openGiven(c.Context(), t)
	}
	for _, file := range f.files {
		s, err := t.load(c, file)
		if err != nil {
			return t, err
		}
		stores := s.outboxesAndInbox()
		if len(stores) == 0 && len(s.config.Subscriptions) == 0 {
			return t, fmt.Errorf("%w: %s has neither outboxes nor an inbox", errUsage, file)
		}
		var to trail.Service
		if len(f.files) > 1 {
			to.Name = s.uniqueName
		}
		for i := range stores {
			if err := t.add(c.Context(), &to, &stores[i], inboxOptions(s.config)...); err != nil {
				f.files = []string{file} // run adds this flag to a command that the error recommends
				return t, err
			}
		}
		t.all = append(t.all, to)
	}
	for i := range t.all {
		t.all[i].Retired = t.retired(nil)
	}
	return t, nil
}

func inboxOptions(cfg *config.Config) []inbox.Option {
	if cfg.Inbox == nil || cfg.Inbox.Retention == nil {
		return nil
	}
	return []inbox.Option{inbox.WithRetention(*cfg.Inbox.Retention)}
}

// openGiven connects to a database that was named without a configuration. It may contain an
// outbox, an inbox, or both.
func (f *serviceFlags) openGiven(ctx context.Context, t *traced) error {
	p, err := f.given()
	if err != nil {
		return err
	}
	var to trail.Service
	for _, set := range []string{dialect.SetOutbox, dialect.SetInbox} {
		has := false
		err := p.with(ctx, func(db *sql.DB) error {
			version, err := dbschema.Of(p.dialect).Applied(ctx, db, set, dialect.DefaultPrefix)
			has = version > 0
			return err
		})
		if err != nil {
			return err
		}
		if !has {
			continue
		}
		of := store{place: p, set: set, prefix: dialect.DefaultPrefix, name: "default", retention: defaultRetention}
		if err := t.add(ctx, &to, &of); err != nil {
			return err
		}
	}
	if to.Inbox == nil && len(to.Outboxes) == 0 {
		return fmt.Errorf("the database in %s has neither an outbox nor an inbox: %w", p.where, dbschema.ErrSchema)
	}
	t.all = append(t.all, to)
	return nil
}

// add connects to a store, and adds it to its service.
func (t *traced) add(ctx context.Context, to *trail.Service, of *store, opts ...inbox.Option) error {
	if err := of.exists(); err != nil {
		return err
	}
	db, err := t.pool(of.place)
	if err != nil {
		return err
	}
	if err := of.reach(ctx, db); err != nil {
		return fmt.Errorf("reach the database in %s: %w", of.where, err)
	}
	if of.set == dialect.SetInbox {
		if to.Inbox, err = inbox.New(db, opts...); err == nil {
			t.identities[to.Inbox], err = of.identity(ctx, db)
		}
		return err
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(of.prefix), outbox.WithRetention(of.retention), outbox.WithName(of.name))
	to.Outboxes = append(to.Outboxes, op)
	if err == nil {
		t.identities[op], err = of.identity(ctx, db)
	}
	return err
}
