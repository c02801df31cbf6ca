package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/cmd/internal/drill"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

var errBroken = errors.New("a guarantee was broken")

type drillFlags struct {
	connection
	config        configFlags
	orders, scale int
	length        time.Duration
	asJSON        bool
}

func drillCommand(own ownDrivers) *cobra.Command {
	f := new(drillFlags)
	f.config.own = own
	what := append(drill.Names(), "all")
	c := &cobra.Command{
		Use: "drill " + strings.Join(what, "|"), Short: "Inject a failure and check that no event is lost or processed twice",
		Long: `Places test orders while injecting one failure. Each order's event passes through the outbox, relay, broker and inbox to a consumer, and the
drill then checks the outcome of each order in the tables.

  rollback        orders are rolled back after their events were recorded
  outage          the broker is unavailable while orders are placed
  relay-crash     the relay is killed after it publishes an event, but before it marks the row
  consumer-crash  the consumer is killed after its commit, but before its acknowledgment
  handler-outage  a dependency of the handler is down for longer than the retries last

By default, and with --dialect sqlite, the drill uses a temporary SQLite file and ignores the DSN. On a database server it creates a schema
(PostgreSQL) or database (MySQL, MariaDB) named seambus_drill_ plus a number, and drops it afterwards. It needs the privileges to do so, and
changes nothing else on the server.

By default the broker is in-process. With --config, the drill uses that file's transport, with the topic seambus-drill and the group drill.
Both must exist, or the drill needs permission to create them. The outage is then simulated between the relay and the broker, and a consumer
crash by omitting the acknowledgment.

The exit code is 5 if a guarantee was broken.`,
		Args: usage(cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs)), ValidArgs: what,
		Example: "  seambus drill relay-crash\n  SEAMBUS_DSN=postgres://shop@db/shop seambus drill all --dialect postgres --config seambus.yaml",
		RunE:    f.run,
	}
	f.bindSource(c.Flags())
	c.Flags().StringVar(&f.config.file, "config", "", "use the transport from this config `FILE`")
	c.Flags().Var(&f.config.set, "set", "override a setting, for example transport=kafka://127.0.0.1:9092")
	c.Flags().IntVar(&f.orders, "orders", 500, "number of orders")
	c.Flags().DurationVar(&f.length, "for", 30*time.Second, "duration of an outage; in the broker outage, orders are also placed for half as long in total before and after it")
	c.Flags().IntVar(&f.scale, "scale", 1, "speed up the drill by dividing all durations by this number")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	return c
}

func (f *drillFlags) run(c *cobra.Command, args []string) (err error) {
	if err := f.check(); err != nil {
		return err
	}
	names := args
	if args[0] == "all" {
		names = drill.Names()
	}
	broker, closeBroker, err := f.broker(c.Context())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeBroker()) }()
	var results []*drill.Result
	for _, name := range names {
		r, err := f.one(c.Context(), drill.Config{Name: name, Orders: f.orders, For: f.length, Scale: f.scale, Transport: broker})
		if err != nil {
			return err
		}
		results = append(results, r)
		if !f.asJSON {
			sayf(c.OutOrStdout(), "%s\n", r)
		}
	}
	if f.asJSON {
		if err := printJSON(c.OutOrStdout(), results); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(results, func(r *drill.Result) bool { return len(r.Broken) > 0 }) {
		return errBroken
	}
	return nil
}

func (f *drillFlags) check() error {
	var errs []error
	if f.orders < 10 || f.orders > 10_000_000 {
		errs = append(errs, fmt.Errorf("--orders is %d, want 10 to 10000000", f.orders))
	}
	if f.scale < 1 || f.scale > 10_000 {
		errs = append(errs, fmt.Errorf("--scale is %d, want 1 to 10000", f.scale))
	}
	if f.length <= 0 {
		errs = append(errs, fmt.Errorf("--for is %v, want more than zero", f.length))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

// broker opens the configuration's transport. It returns nil for a broker in this process.
func (f *drillFlags) broker(ctx context.Context) (t transport.Transport, closeAll func() error, err error) {
	nothing := func() error { return nil }
	if f.config.file == "" {
		return nil, nothing, nil
	}
	cfg, err := f.config.load()
	if err != nil || cfg.Transport.Name == "memory" {
		return nil, nothing, err
	}
	t, closeAll, err = openTransport(ctx, f.config.file, cfg, transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: drill.Topic, Group: drill.Group}},
		Publishes:     []string{drill.Topic},
	}, false)
	if err != nil {
		return nil, nothing, err
	}
	if caps := t.Capabilities(); caps.Unordered {
		err = fmt.Errorf("%w: the drills check per-key ordering, which the %s transport does not guarantee: omit --config", errUsage, caps.Name)
		return nil, nothing, errors.Join(err, closeAll())
	}
	return t, closeAll, nil
}

// one runs one drill in its own database.
func (f *drillFlags) one(ctx context.Context, cfg drill.Config) (r *drill.Result, err error) {
	db, drop, err := f.scratch(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, drop()) }()
	return drill.Run(ctx, db, cfg)
}

// scratch creates a schema, database or file that only this drill uses.
func (f *drillFlags) scratch(ctx context.Context) (db *sql.DB, drop func() error, err error) {
	if f.dialect == "" || f.dialect == string(dialect.SQLite) {
		return scratchFile()
	}
	p, err := f.given()
	if err != nil {
		return nil, nil, err
	}
	d := p.dialect
	server, err := p.open(ctx)
	if err != nil {
		return nil, nil, err
	}
	name := fmt.Sprintf("seambus_drill_%016x", rand.Uint64())
	create, remove, err := drill.Scratch(d, name)
	if err == nil {
		_, err = server.ExecContext(ctx, create)
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("create %s for the drill: %w", name, err), server.Close())
	}
	db, err = within(d, p.source, name)
	drop = func() error {
		var closeErr error
		if db != nil {
			closeErr = db.Close()
		}
		_, err := server.ExecContext(context.WithoutCancel(ctx), remove)
		if err != nil {
			err = fmt.Errorf("drop %s: %w", name, err)
		}
		return errors.Join(closeErr, err, server.Close())
	}
	if err != nil {
		return nil, nil, errors.Join(err, drop())
	}
	db.SetMaxIdleConns(20)
	return db, drop, nil
}

func scratchFile() (*sql.DB, func() error, error) {
	dir, err := os.MkdirTemp("", "seambus-drill-")
	if err != nil {
		return nil, nil, err
	}
	remove := func() error { return os.RemoveAll(dir) }
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "drill.db")+
		"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	if err != nil {
		return nil, nil, errors.Join(err, remove())
	}
	return db, func() error { return errors.Join(db.Close(), remove()) }, nil
}

// within opens the schema or database with that name on the server.
func within(d dialect.Dialect, dsn, name string) (*sql.DB, error) {
	if d.Name() == dialect.Postgres {
		return openPostgres(dsn, map[string]string{"search_path": name}), nil
	}
	return openMySQL(dsn, name)
}
