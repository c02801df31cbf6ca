package stand

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Sweep removes schemas or topics that killed experiments have left on a service: those of this
// run, and those of runs whose process has ended. No experiment of this run may be active.
func Sweep(ctx context.Context, service string) error {
	switch service {
	case frame.Postgres:
		return errors.Join(sweepNames(ctx, service, listSchemas, "DROP SCHEMA IF EXISTS %s CASCADE"),
			sweepNames(ctx, service, "SELECT datname FROM pg_database", "DROP DATABASE IF EXISTS %s WITH (FORCE)"))
	case frame.MariaDB:
		return sweepNames(ctx, service, listSchemas, "DROP DATABASE IF EXISTS %s")
	default:
		return sweepKafka(ctx)
	}
}

// abandoned reports whether a killed experiment has left the schema or topic with this name.
func abandoned(name, prefix string) bool {
	rest, ours := strings.CutPrefix(name, prefix)
	run := strings.FieldsFunc(rest, func(c rune) bool { return c == '_' || c == '-' })
	if !ours || len(run) < 2 {
		return false
	}
	pid, err := strconv.Atoi(run[0])
	return err == nil && (run[0] == os.Getenv(RunVariable) || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH))
}

const listSchemas = "SELECT schema_name FROM information_schema.schemata"

// sweepNames runs the statement drop for each abandoned name that the query list returns.
func sweepNames(ctx context.Context, service, list, drop string) error {
	db, err := server(service)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	names, err := listNames(ctx, db, list)
	errs := []error{err}
	for _, name := range names {
		if !abandoned(name, Prefix) {
			continue
		}
		_, err := db.ExecContext(ctx, fmt.Sprintf(drop, name))
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func listNames(ctx context.Context, db *sql.DB, list string) (names []string, err error) {
	rows, err := db.QueryContext(ctx, list)
	if err != nil {
		return nil, err
	}
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, errors.Join(err, rows.Close())
		}
		names = append(names, name)
	}
	return names, errors.Join(rows.Err(), rows.Close())
}

func sweepKafka(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv(kafkaVariable), ",")...))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, name := range topics.Names() {
		if abandoned(name, topicPrefix) {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	_, err = admin.DeleteTopics(ctx, names...)
	return err
}
