package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/outbox"
)

// serviceFlags name the databases of one or more services.
type serviceFlags struct {
	connection
	files []string
}

func (f *serviceFlags) bind(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.files, "config", nil, "take databases and table prefixes from this configuration `FILE`, see docs/configuration.md; repeat it for several services")
	f.bindSource(flags)
}

// services are the services of a command line, with their connections.
type services struct {
	all []trail.Service
	dbs []*sql.DB

	identities map[any]string // of the tables of each inbox and outbox
}

func (s *services) close() error {
	errs := make([]error, len(s.dbs))
	for i, db := range s.dbs {
		errs[i] = db.Close()
	}
	return errors.Join(errs...)
}

// open connects to everything that the flags name.
func (f *serviceFlags) open(c *cobra.Command) (_ *services, err error) {
	s := &services{identities: make(map[any]string)}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if len(f.files) == 0 {
		return s, f.openGiven(c.Context(), s)
	}
	for _, file := range f.files {
		one := f.connection
		one.config = file
		cfg, err := one.load(c)
		if err != nil {
			return s, err
		}
		stores, err := one.stores(cfg)
		if err != nil {
			return s, err
		}
		stores = slices.DeleteFunc(stores, func(s store) bool { return s.set == dialect.SetLog })
		if len(stores) == 0 && len(cfg.Subscriptions) == 0 {
			return s, fmt.Errorf("%w: %s has neither outboxes nor an inbox", errUsage, file)
		}
		service := trail.Service{}
		if len(f.files) > 1 {
			service.Name = cmp.Or(cfg.Service, file)
			if slices.ContainsFunc(s.all, func(other trail.Service) bool { return other.Name == service.Name }) {
				service.Name = file
			}
		}
		for i := range stores {
			if err := s.add(c.Context(), &service, &stores[i], inboxOptions(cfg)...); err != nil {
				f.files = []string{file} // run adds this flag to a command that the error recommends
				return s, err
			}
		}
		s.all = append(s.all, service)
	}
	return s, nil
}

func inboxOptions(cfg *config.Config) []inbox.Option {
	if cfg.Inbox == nil || cfg.Inbox.Retention == nil {
		return nil
	}
	return []inbox.Option{inbox.WithRetention(*cfg.Inbox.Retention)}
}

// openGiven connects to a database that was named without a configuration. It may contain an
// outbox, an inbox, or both.
func (f *serviceFlags) openGiven(ctx context.Context, s *services) error {
	p, err := f.given()
	if err != nil {
		return err
	}
	service := trail.Service{}
	for _, set := range []string{dialect.SetOutbox, dialect.SetInbox} {
		has := false
		err := p.with(ctx, func(db *sql.DB) error {
			version, err := p.dialect.Applied(ctx, db, set, dialect.DefaultPrefix)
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
		if err := s.add(ctx, &service, &of); err != nil {
			return err
		}
	}
	if len(s.dbs) == 0 {
		return fmt.Errorf("the database in %s has neither an outbox nor an inbox: %w", p.where, dialect.ErrSchema)
	}
	s.all = append(s.all, service)
	return nil
}

// add connects to a store, and adds it to its service.
func (s *services) add(ctx context.Context, to *trail.Service, of *store, opts ...inbox.Option) error {
	if err := of.exists(); err != nil {
		return err
	}
	db, err := of.open(ctx)
	if err != nil {
		return err
	}
	s.dbs = append(s.dbs, db)
	if of.set == dialect.SetInbox {
		if to.Inbox, err = inbox.New(db, opts...); err == nil {
			s.identities[to.Inbox], err = of.identity(ctx, db)
		}
		return err
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(of.prefix), outbox.WithRetention(of.retention), outbox.WithName(of.name))
	to.Outboxes = append(to.Outboxes, op)
	if err == nil {
		s.identities[op], err = of.identity(ctx, db)
	}
	return err
}
