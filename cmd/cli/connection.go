package cli

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/rdsiam"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/payload/blobstore"
	"github.com/seambus/seambus/transport/sqllog"
)

// connection names a command's database: either by a configuration, or by --dialect and an
// environment variable.
type connection struct {
	config  string
	dialect string
	dsnEnv  string
}

func (f *connection) bind(flags *pflag.FlagSet) {
	flags.StringVar(&f.config, "config", "", "read the database, dialect and table prefix from this config `FILE`")
	f.bindSource(flags)
}

// bindSource binds the flags that name a database without a configuration.
func (f *connection) bindSource(flags *pflag.FlagSet) {
	flags.StringVar(&f.dialect, "dialect", "", "postgres, mysql (also for MariaDB) or sqlite (default: detected from the DSN)")
	flags.StringVar(&f.dsnEnv, "dsn-env", "SEAMBUS_DSN", "environment variable that contains the DSN, in the Go driver's format; a DSN cannot be passed as a flag, because other users could read its password")
}

// errNoDatabase names every way to choose a database.
var errNoDatabase = errors.New("no database specified: pass --config seambus.yaml, or set SEAMBUS_DSN to a DSN and pass --dialect")

// place is a database that the user has named.
type place struct {
	dialect dialect.Dialect
	source  string           // in the driver's form; it may contain the password and is never shown
	file    string           // of SQLite, unless it is in memory
	where   string           // its name in errors
	server  *config.Database // set for a configured server, whose credentials may change
}

// given returns the database that the flags name if there is no configuration.
func (f *connection) given() (place, error) {
	p := place{where: f.dsnEnv}
	if !variableName.MatchString(f.dsnEnv) {
		return p, fmt.Errorf("%w: --dsn-env is not the name of an environment variable; the value is hidden because it may be a DSN with a password", errUsage)
	}
	p.source = os.Getenv(f.dsnEnv)
	if f.dialect == "" && p.source == "" {
		return p, fmt.Errorf("%w: %w", errUsage, errNoDatabase)
	}
	d, err := dialect.Named(cmp.Or(f.dialect, dialectOf(p.source)))
	switch {
	case err != nil && f.dialect == "":
		return p, fmt.Errorf("%w: --dialect is required: cannot detect from %s whether the database is postgres, mysql or sqlite", errUsage, f.dsnEnv)
	case err != nil:
		return p, fmt.Errorf("%w: --dialect: %w", errUsage, err)
	}
	p.dialect = d
	if p.source == "" {
		return p, fmt.Errorf("%w: environment variable %s is empty: set it to a DSN, choose another variable with --dsn-env, or pass --config",
			errUsage, f.dsnEnv)
	}
	if form := driversForm(p.source); form != "" {
		return p, fmt.Errorf("%w: %s contains a URL in config file format: use the Go driver's format, %s", errUsage, f.dsnEnv, form)
	}
	if d.Name() == dialect.SQLite && !sqliteFile.MatchString(p.source) && password.MayBeIn(p.source) { // errors would show it as a file's name
		return p, fmt.Errorf("%w: %s points to a server, not to a SQLite file: correct --dialect", errUsage, f.dsnEnv)
	}
	if path, _, _ := strings.Cut(strings.TrimPrefix(p.source, "file:"), "?"); d.Name() == dialect.SQLite && !strings.Contains(p.source, "mode=memory") {
		p.file = path
	}
	return p, nil
}

var (
	variableName  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	postgresWords = regexp.MustCompile(`^postgres(ql)?://|(^|\s)(host|dbname|user|service)\s*=`)
	mysqlAddress  = regexp.MustCompile(`^mysql://|(^|@)(tcp|unix)\(|@/`)
	sqliteFile    = regexp.MustCompile(`^(file:|sqlite://|:memory:)|\.(db|sqlite3?)(\?|$)`)
)

// dialectOf detects the dialect from the form of a data source name. It returns an empty string if
// it cannot.
func dialectOf(source string) string {
	switch {
	case postgresWords.MatchString(source):
		return string(dialect.Postgres)
	case mysqlAddress.MatchString(source):
		return string(dialect.MySQL)
	case sqliteFile.MatchString(source):
		return string(dialect.SQLite)
	}
	return ""
}

// driversForm returns the form that a driver reads, if dsn is a URL in the form of a configuration.
func driversForm(dsn string) string {
	switch scheme, _, _ := strings.Cut(dsn, "://"); scheme {
	case "mysql":
		return "user:password@tcp(host:3306)/name"
	case "sqlite":
		return "/path/to/file.db"
	}
	return ""
}

// load reads the configuration without the settings of its transport, which these commands do not
// need.
func (f *connection) load(c *cobra.Command) (*config.Config, error) {
	if err := f.refuseFlags(c, "dialect", "dsn-env", "prefix"); err != nil {
		return nil, err
	}
	return loadTables(func(opts ...config.Option) (*config.Config, error) { return loadConfig(f.config, opts...) })
}

// refuseFlags returns an error if one of these flags is given beside --config.
func (f *connection) refuseFlags(c *cobra.Command, names ...string) error {
	for _, name := range names {
		if flag := c.Flags().Lookup(name); flag != nil && flag.Changed {
			return fmt.Errorf("%w: --%s cannot be used with --config: %s already specifies it", errUsage, name, f.config)
		}
	}
	return nil
}

// loadTables calls load with the options that are needed to know all tables.
func loadTables(load func(...config.Option) (*config.Config, error)) (*config.Config, error) {
	cfg, err := load()
	if err == nil && hasLog(cfg) {
		cfg, err = load(config.WithDrivers(sqllog.Driver), private.Of((*config.Stack)(nil)).WithMissingDrivers()) // this transport's settings name its tables
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUsage, err)
	}
	return cfg, nil
}

// loadConfig reads a configuration whose databases may use every way to log in.
func loadConfig(file string, opts ...config.Option) (*config.Config, error) {
	return loadWithVariables(file, withLogins(opts)...)
}

func withLogins(opts []config.Option) []config.Option {
	return append(opts, config.WithRDSIAM(rdsiam.Tokens(nil)), config.WithMySQLCertificates(mysql.RegisterTLSConfig),
		config.WithPayloadDriver(blobstore.Open))
}

// configured returns a database of the configuration.
func (f *connection) configured(cfg *config.Config, name string) (place, error) {
	link := cfg.Databases[name].URL
	d, err := dialect.Named(link.Scheme)
	if err != nil {
		return place{}, fmt.Errorf("%w: databases.%s of %s: %w", errUsage, name, f.config, err)
	}
	_, source := link.DataSource()
	p := place{dialect: d, source: source.Reveal(), where: "databases." + name + " of " + f.config}
	if d.Name() == dialect.SQLite {
		p.file = link.Name
	} else {
		p.server = new(cfg.Databases[name])
	}
	return p, nil
}

// store names the tables of one outbox, of the inbox, or of the transport.
type store struct {
	place
	set       string
	prefix    string
	name      string        // of the outbox, in logs and metrics
	retention time.Duration // of the outbox
	optional  bool          // may be missing, because the flags do not name it
}

// defaultRetention is the retention of an outbox whose configuration does not set it.
const defaultRetention = outboxstore.DefaultRetention

// logTransport is the transport that keeps its messages in a database.
var logTransport = sqllog.Driver().Scheme()

// stores returns the configuration's outboxes in the order of their names, then the inbox, then the
// transport's log.
func (f *connection) stores(cfg *config.Config) ([]store, error) {
	var all []store
	for _, name := range slices.Sorted(maps.Keys(cfg.Outboxes)) {
		p, err := f.configured(cfg, cfg.OutboxDatabase(name))
		if err != nil {
			return nil, err
		}
		box := cfg.Outboxes[name]
		s := store{place: p, set: dialect.SetOutbox, prefix: cmp.Or(box.Prefix, dialect.DefaultPrefix), name: name, retention: defaultRetention}
		if box.Retention != nil {
			s.retention = *box.Retention
		}
		all = append(all, s)
	}
	if cfg.Inbox != nil {
		p, err := f.configured(cfg, cfg.InboxDatabase())
		if err != nil {
			return nil, err
		}
		all = append(all, store{place: p, set: dialect.SetInbox, prefix: dialect.DefaultPrefix})
	}
	if at, prefix, ok := cfg.TransportTables(); ok {
		p, err := f.configured(cfg, at)
		if err != nil {
			return nil, err
		}
		all = append(all, store{place: p, set: dialect.SetLog, prefix: prefix})
	}
	return all, nil
}

// connect returns a handle. It does not connect to the database yet.
func (p place) connect() (*sql.DB, error) {
	if p.server != nil {
		connector, err := p.server.Connector()
		if err != nil {
			return nil, fmt.Errorf("open the database in %s: %w", p.where, err)
		}
		db := sql.OpenDB(connector)
		if p.server.Hints != nil && !*p.server.Hints {
			hint.TurnOff(db)
		}
		return db, nil
	}
	if p.dialect.Name() == dialect.Postgres {
		return openPostgres(p.source, nil), nil
	}
	open := func() (*sql.DB, error) { return sql.Open("sqlite", p.source) }
	if p.dialect.Name() == dialect.MySQL {
		open = func() (*sql.DB, error) { return openMySQL(p.source, "") }
	}
	db, err := open()
	if err != nil {
		return nil, fmt.Errorf("open the database in %s: %w", p.where, err)
	}
	return db, nil
}

// hidingConnector keeps the password of a data source name out of the errors of new connections.
type hidingConnector struct {
	driver.Connector
	doubt password.Doubt
}

func (c hidingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if unread, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		unread.ConnString = "the data source name" // pgx can only guess where its password is
	}
	return conn, c.doubt.Hide(err)
}

// openMySQL returns a handle. If name is not empty, it replaces the database of source.
func openMySQL(source, name string) (*sql.DB, error) {
	doubt := password.InSource(source)
	cfg, err := mysql.ParseDSN(source)
	if err != nil {
		return nil, doubt.Hide(err)
	}
	cfg.DBName = cmp.Or(name, cfg.DBName)
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, doubt.Hide(err)
	}
	return sql.OpenDB(hidingConnector{outbox.WrapMySQL(connector), doubt}), nil
}

// openPostgres returns a handle whose connections also have these settings. It reads source as
// pgxpool does, so that the server does not get parameters such as pool_max_conns. It does so for
// each connection, because source may name files that change.
func openPostgres(source string, settings map[string]string) *sql.DB {
	connector := stdlib.GetConnector(pgx.ConnConfig{}, stdlib.OptionBeforeConnect(func(_ context.Context, c *pgx.ConnConfig) error {
		parsed, err := pgxpool.ParseConfig(source)
		if err != nil {
			return err
		}
		*c = *parsed.ConnConfig
		maps.Copy(c.RuntimeParams, settings)
		return nil
	}))
	return sql.OpenDB(hidingConnector{connector, password.InSource(source)})
}

// open connects to the database.
func (p place) open(ctx context.Context) (*sql.DB, error) {
	db, err := p.connect()
	if err != nil {
		return nil, err
	}
	if err := p.reach(ctx, db); err != nil {
		return nil, errors.Join(fmt.Errorf("reach the database in %s: %w", p.where, err), db.Close())
	}
	return db, nil
}

// reach checks that the database answers. For a SQLite file it returns the cause, which the driver
// does not know.
func (p place) reach(ctx context.Context, db *sql.DB) error {
	err := dialect.Reach(ctx, db)
	if err != nil && p.inFile() {
		if _, why := dialect.CheckFile(p.file); why != nil {
			return why
		}
	}
	return err
}

func (p place) inFile() bool { return p.file != "" && !strings.HasPrefix(p.file, ":memory:") }

// missing reports whether the database is a SQLite file that does not exist.
func (p place) missing() bool {
	_, err := os.Stat(p.file)
	return p.inFile() && errors.Is(err, fs.ErrNotExist)
}

// exists returns an error for a SQLite file that does not exist. The driver would create an empty
// file, even for a mistyped name.
func (p place) exists() error {
	if !p.missing() {
		return nil
	}
	if _, err := dialect.CheckFile(p.file); err != nil {
		return fmt.Errorf("%w: %s points to a file that cannot be created: %w", errUsage, p.where, err)
	}
	return fmt.Errorf("%w: %s points to a file that does not exist: %s; to create it, %w", errUsage, p.where, p.file, dbschema.ErrSchema)
}

// with runs fn on the database.
func (p place) with(ctx context.Context, fn func(*sql.DB) error) (err error) {
	if err := p.exists(); err != nil {
		return err
	}
	db, err := p.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return fn(db)
}

// withInbox runs fn on the inbox.
func (f *connection) withInbox(c *cobra.Command, fn func(*inbox.Inbox) error) error {
	p, err := f.inbox(c)
	if err != nil {
		return err
	}
	return p.with(c.Context(), func(db *sql.DB) error {
		in, err := inbox.New(db)
		if err != nil {
			return err
		}
		return fn(in)
	})
}

// inbox returns the database that the inbox is in.
func (f *connection) inbox(c *cobra.Command) (place, error) {
	if f.config == "" {
		return f.given()
	}
	cfg, err := f.load(c)
	if err != nil {
		return place{}, err
	}
	if cfg.Inbox == nil {
		remedy := "pass the config file of the group's service"
		if c.Parent().Name() == "deadletter" {
			remedy = "its dead letters are on the dead-letter topics"
		}
		return place{}, noTablesError{fmt.Errorf("%w: %s has no inbox: %s", errUsage, f.config, remedy)}
	}
	return f.configured(cfg, cfg.InboxDatabase())
}

// databasesWithTables returns the sorted names of the databases of inbox, outboxes and transport.
func databasesWithTables(cfg *config.Config) (names []string) {
	if cfg.Inbox != nil {
		names = append(names, cfg.InboxDatabase())
	}
	for name := range cfg.Outboxes {
		names = append(names, cfg.OutboxDatabase(name))
	}
	if name, _, ok := cfg.TransportTables(); ok {
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
