package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// places says where the two databases are: files of SQLite, schemas of PostgreSQL, or databases of
// MySQL or MariaDB.
type places struct {
	kind, url, monolith, service string
}

// newPlaces chooses the places. With --keep the user names them. Otherwise they are new, and the
// returned function removes them.
func newPlaces(ctx context.Context, o options) (places, func(), error) {
	kind, rest, _ := strings.Cut(o.db, "://")
	switch kind {
	case "", report.SQLite:
		if rest == "" {
			rest = o.keep
		}
		return newFiles(rest)
	case report.Postgres, "postgresql":
		kind = report.Postgres
	case report.MySQL, "mariadb":
		kind = report.MySQL
	default:
		return places{}, nil, fmt.Errorf("--db: %.20q is unknown, want sqlite://, postgres:// or mysql://", kind)
	}
	name := o.keep
	if name == "" {
		name = fmt.Sprintf("fulfillment_%08x", rand.Uint32())
	}
	if !regexp.MustCompile(`^[a-z_][a-z0-9_]{0,39}$`).MatchString(name) {
		return places{}, nil, fmt.Errorf("--keep: %.60q must be a name for schemas: [a-z_][a-z0-9_]{0,39}", name)
	}
	return newSchemas(ctx, places{kind: kind, url: o.db, monolith: name + "_monolith", service: name + "_service"}, o.keep == "")
}

func newFiles(keep string) (places, func(), error) {
	dir, remove, err := sqlitefile.Dir(keep, "fulfillment-")
	if err != nil {
		return places{}, nil, err
	}
	return places{kind: report.SQLite, monolith: filepath.Join(dir, "monolith.db"), service: filepath.Join(dir, "service.db")}, remove, nil
}

// newSchemas creates both schemas on the server. If drop is true, the returned function drops them.
func newSchemas(ctx context.Context, p places, drop bool) (places, func(), error) {
	create, remove := "CREATE SCHEMA IF NOT EXISTS %s", "DROP SCHEMA IF EXISTS %s CASCADE"
	if p.kind == report.MySQL {
		create, remove = "CREATE DATABASE IF NOT EXISTS %s", "DROP DATABASE IF EXISTS %s"
	}
	server, err := connect(p, "")
	if err != nil {
		return p, nil, fmt.Errorf("--db: %w", err)
	}
	each := func(ctx context.Context, statement string) (err error) {
		for _, name := range []string{p.monolith, p.service} {
			_, execErr := server.ExecContext(ctx, fmt.Sprintf(statement, name))
			err = errors.Join(err, execErr)
		}
		return err
	}
	closeAll := func() {
		if drop {
			_ = each(context.WithoutCancel(ctx), remove) // a remaining schema does no harm, because its name is unique
		}
		_ = server.Close()
	}
	if err := each(ctx, create); err != nil {
		closeAll()
		return p, nil, fmt.Errorf("--db: %w", err)
	}
	return p, closeAll, nil
}

// connections limits the pool of each side. Idle connections stay open, because opening one takes
// longer than a transaction.
const connections = 20

// connect opens a database of MySQL. If name is empty, it opens the database in the URL, on either server.
func connect(p places, name string) (*sql.DB, error) {
	if p.kind == report.Postgres {
		return openPostgres(p.url)
	}
	db, err := openMySQL(p.url, name)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)
	return db, nil
}

func openPostgres(link string) (*sql.DB, error) {
	cfg, err := pgxpool.ParseConfig(link) // the URL may have parameters such as pool_max_conns
	if err != nil {
		return nil, err
	}
	return stdlib.OpenDB(*cfg.ConnConfig), nil
}

// openPool opens a schema as a pool of pgx. A service would name its database in its one configuration
// file. This program has two sides, and creates their schemas first.
func openPool(link, schema string) (*sql.DB, func(), error) {
	inSchema := func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["search_path"] = schema }
	text := fmt.Sprintf(`{version: 1, transport: memory, databases: {main: {url: "${env:DB}", max_open: %d}}}`, connections)
	cfg, err := config.Parse("--db", []byte(text), config.WithEnvironment([]string{"DB=" + link}), pgxdb.WithPools(inSchema))
	if err != nil {
		return nil, nil, err
	}
	stack, err := config.Open(context.Background(), cfg, memory.Driver)
	if err != nil {
		return nil, nil, err
	}
	return stack.DB("main"), func() { _ = stack.Close() }, nil
}

func openMySQL(link, database string) (*sql.DB, error) {
	u, err := url.Parse(link)
	if err != nil {
		return nil, errors.New("not a URL, want mysql://user:password@host:port/")
	}
	cfg, err := mysql.ParseDSN("tcp(" + u.Host + ")/?interpolateParams=true&" + strings.ReplaceAll(u.RawQuery, "/", "%2F"))
	if err != nil {
		return nil, err
	}
	cfg.User = u.User.Username()
	cfg.Passwd, _ = u.User.Password()
	if cfg.DBName = database; database == "" {
		cfg.DBName = strings.TrimPrefix(u.Path, "/")
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(outbox.WrapMySQL(connector)), nil
}

func (p places) open(name string) (*sql.DB, func(), error) {
	if p.kind == report.SQLite {
		return sqlitefile.Open(name)
	}
	if p.kind == report.Postgres {
		return openPool(p.url, name)
	}
	db, err := connect(p, name)
	if err != nil {
		return nil, nil, err
	}
	return db, func() { _ = db.Close() }, nil
}

func newMonolithDB(p places) (monolith.DB, func(), error) {
	db, closeDB, err := p.open(p.monolith)
	return monolith.DB{DB: db, Kind: p.kind}, closeDB, err
}

func newServiceDB(p places) (service.DB, func(), error) {
	db, closeDB, err := p.open(p.service)
	return service.DB{DB: db, Kind: p.kind}, closeDB, err
}
