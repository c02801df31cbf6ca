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
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/outbox"
)

// serviceFlags name the databases of one or more services.
type serviceFlags struct {
	connection
	files []string
}

func (f *serviceFlags) bind(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.files, "config", nil, "a service's config `FILE`; may be repeated"+envHelp)
	f.bindSource(flags)
}

// traced are the services whose events trace and the console show. Their databases have answered.
type traced struct {
	services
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
		var to fleet.Service
		if len(f.files) > 1 {
			to.Name = s.uniqueName
		}
		for i := range stores {
			if err := t.addOpen(c.Context(), &to, &stores[i], inboxOptions(s.config)...); err != nil {
				f.files = []string{file} // run adds this flag to a command that the error recommends
				return t, err
			}
		}
		t.fleet = append(t.fleet, to)
	}
	for i := range t.fleet {
		t.fleet[i].Retired = t.retired(nil)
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
	var to fleet.Service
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
		if err := t.addOpen(ctx, &to, &of); err != nil {
			return err
		}
	}
	if to.Inbox == nil && len(to.Outboxes) == 0 {
		return fmt.Errorf("the database in %s has neither an outbox nor an inbox: %w", p.where, dbschema.ErrSchema)
	}
	t.fleet = append(t.fleet, to)
	return nil
}

// addOpen connects to a store, and adds it to its service.
func (t *traced) addOpen(ctx context.Context, to *fleet.Service, of *store, opts ...inbox.Option) error {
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
		in, err := inbox.New(db, opts...)
		if err == nil {
			to.Inbox = fleet.InboxOf(in)
			t.identities[to.Inbox], err = of.identity(ctx, db)
		}
		return err
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(of.prefix), outbox.WithRetention(of.retention), outbox.WithName(of.name))
	if err == nil {
		box := fleet.OutboxOf(op)
		to.Outboxes = append(to.Outboxes, box)
		t.identities[box], err = of.identity(ctx, db)
	}
	return err
}
