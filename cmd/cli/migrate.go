package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

type migrateFlags struct {
	connection
	prefix   string
	database string
	sets     []string
	asJSON   bool
	breaking bool
	from     string
	format   string
	dir      string
}

func migrateCommand() *cobra.Command {
	f := new(migrateFlags)
	group := &cobra.Command{
		Use: "migrate", Short: "Create, inspect or print the tables", Args: usage(cobra.NoArgs),
	}
	flags := group.PersistentFlags()
	f.bind(flags)
	flags.StringVar(&f.prefix, "prefix", dialect.DefaultPrefix, "without --config: prefix of the table names")
	flags.StringVar(&f.database, "database", "", "with --config: only the tables in the database of this name (default: all databases)")
	flags.StringSliceVar(&f.sets, "set", nil, "outbox, inbox, log, recurring, watch (default: those in the configuration, or without --config outbox and inbox)")
	add := func(use, short, example string, run func(c *cobra.Command, all []store) error) *cobra.Command {
		c := &cobra.Command{Use: use, Short: short, Example: example, Args: usage(cobra.NoArgs), RunE: func(c *cobra.Command, _ []string) error {
			all, err := f.tables(c)
			if err != nil {
				return err
			}
			return run(c, all)
		}}
		group.AddCommand(c)
		return c
	}
	up := add("up", "Apply the missing steps. Several processes may run it at the same time",
		"  seambus migrate up --config seambus.yaml\n  SEAMBUS_DSN=postgres://shop@db/shop seambus migrate up", f.up)
	up.Long = migrateUpHelp
	up.Flags().BoolVar(&f.breaking, "breaking", false, "also apply steps that an earlier release cannot work with; stop that release's processes first")
	status := add("status", "Show which steps are applied; exit code 3 if some are not", "  seambus migrate status --config seambus.yaml", f.status)
	status.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	f.bindPrint(add("print", "Print the SQL that up runs, or write it into files for goose or golang-migrate",
		"  seambus migrate print --dialect postgres --set outbox >outbox.sql\n"+
			"  seambus migrate print --config seambus.yaml --format goose --dir migrations", f.print))
	adopt := add("adopt", "Take over tables that have no version in seambus_migrations, after comparing them with the steps",
		"  seambus migrate adopt --config seambus.yaml", f.adopt)
	adopt.Long = migrateAdoptHelp
	return group
}

// tables returns the sets of tables that the flags name, or an error that names every invalid flag.
func (f *migrateFlags) tables(c *cobra.Command) ([]store, error) {
	if f.config != "" {
		return f.configuredTables(c)
	}
	if f.database != "" {
		return nil, fmt.Errorf("%w: --database names a database of a configuration: add --config FILE", errUsage)
	}
	p, err := f.given()
	if f.dialect != "" && c.Name() == "print" { // print needs no database
		if p.dialect, err = dialect.Named(f.dialect); err != nil {
			err = fmt.Errorf("%w: --dialect: %w", errUsage, err)
		}
	}
	if prefixErr := dialect.CheckPrefix(f.prefix); prefixErr != nil {
		err = errors.Join(err, fmt.Errorf("%w: --prefix: %w", errUsage, prefixErr))
	}
	if p.dialect.Name() == "" {
		return nil, err
	}
	sets, setsErr := dbschema.Of(p.dialect).Sets()
	if setsErr != nil {
		return nil, setsErr
	}
	all := make([]store, len(sets))
	for i, set := range sets {
		all[i] = store{place: p, set: set, prefix: f.prefix}
	}
	if f.sets == nil { // the others are for programs with the transport sql, schedules or watchers
		all = slices.DeleteFunc(all, func(s store) bool { return s.set != dialect.SetOutbox && s.set != dialect.SetInbox })
	}
	all, setErr := f.chosen(all, string(p.dialect.Name()))
	return all, errors.Join(err, setErr)
}

// configuredTables returns the sets of tables that a configuration needs.
func (f *migrateFlags) configuredTables(c *cobra.Command) ([]store, error) {
	load := f.load
	if c.Name() == "print" {
		load = f.loadToPrint
	}
	cfg, err := load(c)
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(cfg.Databases))
	if f.database != "" && !slices.Contains(names, f.database) {
		return nil, fmt.Errorf("%w: --database: %s has no database %.60q, choose from: %s", errUsage, f.config, f.database, strings.Join(names, ", "))
	}
	all, err := f.stores(cfg)
	if err != nil {
		return nil, err
	}
	all = append(all, f.optionalTables(cfg, all)...)
	if f.database != "" {
		only, err := f.configured(cfg, f.database)
		if err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(s store) bool { return s.where != only.where })
	}
	databases := make(map[string]bool)
	for _, s := range all {
		databases[s.where] = true
	}
	if len(databases) > 1 && c.Name() == "print" {
		return nil, fmt.Errorf("%w: %s has several databases: choose one with --database from: %s", errUsage, f.config, strings.Join(names, ", "))
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%w: %s has neither an outbox nor an inbox there", errUsage, f.config)
	}
	return f.chosen(all, f.config)
}

// optionalTables returns the tables of schedules and of watchers if the configuration lists any. --set
// adds them too, because a program may have some that its file does not list.
func (f *migrateFlags) optionalTables(cfg *config.Config, stores []store) (all []store) {
	for _, s := range stores {
		listed := slices.ContainsFunc(slices.Collect(maps.Values(cfg.Schedules)), func(one config.Schedule) bool {
			return !one.Off && (one.Outbox == "" || one.Outbox == s.name)
		})
		if s.set == dialect.SetOutbox && (listed || slices.Contains(f.sets, dialect.SetRecurring)) {
			s.set = dialect.SetRecurring
			all = append(all, s)
		}
		if s.set == dialect.SetInbox && (len(cfg.Watch) > 0 || slices.Contains(f.sets, dialect.SetWatch)) {
			s.set = dialect.SetWatch
			all = append(all, s)
		}
	}
	return all
}

// chosen keeps the sets that --set names.
func (f *migrateFlags) chosen(all []store, where string) ([]store, error) {
	if f.sets == nil {
		return all, nil
	}
	var have []string
	for _, s := range all {
		have = append(have, s.set)
	}
	have = slices.Compact(have)
	for _, set := range f.sets {
		if !slices.Contains(have, set) {
			return nil, fmt.Errorf("%w: --set: %s has no tables %.40q, choose from: %s", errUsage, where, set, strings.Join(have, ", "))
		}
	}
	return slices.DeleteFunc(all, func(s store) bool { return !slices.Contains(f.sets, s.set) }), nil
}

// state is the output of `migrate status` for one set of tables.
type state struct {
	Set     string   `json:"set"`
	Outbox  string   `json:"outbox,omitempty"` // its name in the configuration
	Applied int      `json:"applied"`
	Latest  int      `json:"latest"`
	Pending []string `json:"pending"`
	// Breaking contains the steps that are not applied while processes of an earlier release may
	// run.
	Breaking []string `json:"breaking,omitempty"`
}

// label is the name of the tables in messages.
func (s *state) label() string { return strings.TrimSpace(s.Set + " " + s.Outbox) }

func stateOf(ctx context.Context, db *sql.DB, s store) (state, error) {
	steps, err := dbschema.Of(s.dialect).Migrations(s.set, s.prefix)
	if err != nil {
		return state{}, err
	}
	applied, err := dbschema.Of(s.dialect).Applied(ctx, db, s.set, s.prefix)
	if err != nil {
		return state{}, err
	}
	due, left, err := dbschema.Of(s.dialect).Missing(ctx, db, s.set, s.prefix)
	if err != nil {
		return state{}, err
	}
	found := state{Set: s.set, Outbox: s.name, Applied: applied, Latest: len(steps), Pending: []string{}}
	for _, step := range due {
		found.Pending = append(found.Pending, step.Name)
	}
	for _, step := range left {
		found.Breaking = append(found.Breaking, step.Name)
	}
	return found, nil
}

// onEach runs fn on each set of tables. It creates a SQLite file that does not exist, unless
// readOnly is true: then fn gets an empty database.
func onEach(ctx context.Context, all []store, readOnly bool, fn func(db *sql.DB, s store, have state) error) error {
	for _, s := range all {
		if readOnly && s.missing() {
			if _, err := dialect.CheckFile(s.file); err != nil {
				return fmt.Errorf("database in %s: %w", s.where, err)
			}
			s.source, s.file = ":memory:", ""
		}
		db, err := s.open(ctx)
		if err != nil {
			return err
		}
		have, err := stateOf(ctx, db, s)
		if err == nil {
			err = fn(db, s, have)
		}
		if err = errors.Join(err, db.Close()); err != nil {
			return err
		}
	}
	return nil
}

// whyLeft explains why a breaking step is not applied, and what to do.
const whyLeft = "which an earlier release cannot work with: apply it with `seambus migrate up --breaking` once no process of that release runs"

func (f *migrateFlags) up(c *cobra.Command, all []store) error {
	return onEach(c.Context(), all, false, func(db *sql.DB, s store, before state) error {
		migrate := dbschema.Of(s.dialect).MigrateAs
		if f.breaking {
			migrate = dbschema.Of(s.dialect).MigrateBreaking
			before.Pending, before.Breaking = append(before.Pending, before.Breaking...), nil
		}
		if err := sayIfSlow(c.ErrOrStderr(), before.label(), func() error { return migrate(c.Context(), db, s.set, s.prefix) }); err != nil {
			return err
		}
		if err := dbschema.Of(s.dialect).Shadowed(c.Context(), db, s.set, s.prefix); err != nil {
			sayf(c.ErrOrStderr(), "%s: warning: %v\n", before.label(), err)
		}
		if len(before.Pending) == 0 {
			sayf(c.OutOrStdout(), "%s: up to date at version %d\n", before.label(), before.Applied)
		}
		for _, name := range before.Pending {
			sayf(c.OutOrStdout(), "%s: applied %s\n", before.label(), name)
		}
		for _, name := range before.Breaking {
			sayf(c.OutOrStdout(), "%s: left out %s, %s\n", before.label(), name, withMigrateFlags(c, whyLeft))
		}
		return nil
	})
}

// sayIfSlow runs migrate, and says twice a minute why it may take long.
func sayIfSlow(w io.Writer, label string, migrate func() error) error {
	done := make(chan error)
	go func() { done <- migrate() }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(30 * time.Second):
			sayf(w, "%s: still building indexes or waiting for open transactions; it is safe to interrupt the command and run it again\n", label)
		}
	}
}

func (f *migrateFlags) status(c *cobra.Command, all []store) error {
	states := make([]state, 0, len(all))
	err := onEach(c.Context(), all, true, func(_ *sql.DB, _ store, have state) error {
		states = append(states, have)
		return nil
	})
	if err != nil {
		return err
	}
	if err := f.show(c, states); err != nil {
		return err
	}
	if slices.ContainsFunc(states, func(s state) bool { return len(s.Pending) > 0 }) {
		return errPending
	}
	return nil
}

func (f *migrateFlags) show(c *cobra.Command, states []state) error {
	out := c.OutOrStdout()
	if f.asJSON {
		return printJSON(out, states)
	}
	var b strings.Builder
	for _, s := range states {
		fmt.Fprintf(&b, "%s: version %d of %d", s.label(), s.Applied, s.Latest)
		switch {
		case len(s.Pending) > 0:
			fmt.Fprintf(&b, ", missing %v", s.Pending)
		case s.Applied > s.Latest:
			b.WriteString(", newer than this program, which works with it")
		}
		if len(s.Breaking) > 0 {
			fmt.Fprintf(&b, ", left out %v, %s", s.Breaking, withMigrateFlags(c, whyLeft))
		}
		b.WriteByte('\n')
	}
	_, err := io.WriteString(out, b.String())
	return err
}

func (f *migrateFlags) adopt(c *cobra.Command, all []store) error {
	return onEach(c.Context(), all, true, func(db *sql.DB, s store, before state) error {
		adopted, err := dbschema.Of(s.dialect).Adopt(c.Context(), db, s.set, s.prefix)
		switch {
		case err != nil:
			return err
		case len(adopted) > 0:
			version := max(before.Applied, adopted[len(adopted)-1].Version)
			sayf(c.OutOrStdout(), "%s: adopted at version %d of %d\n", before.label(), version, before.Latest)
		case before.Applied == 0:
			sayf(c.OutOrStdout(), "%s: no tables to adopt\n", before.label())
		default:
			sayf(c.OutOrStdout(), "%s: nothing to adopt at version %d of %d\n", before.label(), before.Applied, before.Latest)
		}
		return nil
	})
}

const migrateUpHelp = `Applies the missing steps. Several processes may run it at the same time. If it freezes or is interrupted, run it again.

The services can keep writing, except on SQLite. On PostgreSQL a step also waits for queries that began before it, such as a backup.
A step tries to get its lock for 10 minutes, and lets the services write between its tries. If slow handlers use the table all the
time, pause their group.`

const migrateAdoptHelp = `Takes over tables that have no version in seambus_migrations. A service does not start on such tables. You need this command only if
an earlier release's migrate print has created them with SQL that stored no version.

1. Run this command on each database, as the owner of the tables. It stores the version that the tables match. If they match no
   version, it names the differences and changes nothing.
2. In your old migration files, replace the printed SQL with "SELECT 1;". Otherwise each new database has the same problem.
3. Write new files with migrate print twice: first without --from, then with --from and the release that printed the old SQL.

The command creates empty tables whose names begin with adopt_, compares them with yours, and removes them again. Your tables may have
additional indexes, if these are not unique.`
