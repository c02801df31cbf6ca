package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/store/loggroups"
	"github.com/seambus/seambus/transport/sqllog"
)

// logs lists and removes the groups and topics of the transport sql.
var logs = private.Of((*sqllog.Transport)(nil))

type logFlags struct {
	connection
	prefix       string
	asJSON       bool
	topic, group string
	discard      bool
}

func logCommand() *cobra.Command {
	f := new(logFlags)
	group := &cobra.Command{
		Use: "log", Short: "List and remove groups and topics of the sql transport", Args: usage(cobra.NoArgs),
	}
	f.bind(group.PersistentFlags())
	group.PersistentFlags().StringVar(&f.prefix, "prefix", dialect.DefaultPrefix, "without --config: table name prefix")
	groups := &cobra.Command{
		Use: "groups", Short: "List all groups with their lag, members and idle time", Args: usage(cobra.NoArgs),
		Long: `Lists the groups of all topics with their consumer lag, their members, and how long they have had no running process.

A killed process counts as a member until its lease expires, after 15 seconds by default. A running group commits its position once per
second, so the lag may be up to a second out of date.`,
		Example: "  seambus log groups --config seambus.yaml",
		RunE: func(c *cobra.Command, _ []string) error {
			return f.with(c, func(ctx context.Context, db *sql.DB, prefix sqllog.Option) error { return f.list(ctx, c, db, prefix) })
		},
	}
	groups.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	remove := &cobra.Command{
		Use: "remove", Short: "Remove an unused group, so that events are no longer retained for it", Args: usage(cobra.NoArgs),
		Example: "  seambus log remove --config seambus.yaml --topic orders --group billing",
		RunE: func(c *cobra.Command, _ []string) error {
			if f.topic == "" || f.group == "" {
				return fmt.Errorf("%w: --topic and --group are required", errUsage)
			}
			return f.with(c, func(ctx context.Context, db *sql.DB, prefix sqllog.Option) error {
				return f.remove(ctx, c, db, prefix)
			})
		},
	}
	remove.Flags().StringVar(&f.topic, "topic", "", "topic name; required")
	remove.Flags().StringVar(&f.group, "group", "", "group name; required")
	removeTopic := &cobra.Command{
		Use: "remove-topic", Short: "Delete a topic that has no groups, with all its events", Args: usage(cobra.NoArgs),
		Example: "  seambus log remove-topic --config seambus.yaml --topic orders",
		RunE: func(c *cobra.Command, _ []string) error {
			if f.topic == "" {
				return fmt.Errorf("%w: --topic is required", errUsage)
			}
			return f.with(c, func(ctx context.Context, db *sql.DB, prefix sqllog.Option) error {
				return f.removeTopic(ctx, c, db, prefix)
			})
		},
	}
	removeTopic.Flags().StringVar(&f.topic, "topic", "", "topic name; required")
	remove.Flags().BoolVar(&f.discard, "discard", false, "remove the group even if it has unhandled events, which are then lost")
	removeTopic.Flags().BoolVar(&f.discard, "discard", false, "delete the topic even if it has events that no group has handled")
	group.AddCommand(groups, remove, removeTopic)
	return group
}

// afterAMove is shown with any configuration, because the file of another service does not say that
// the topic has moved.
const afterAMove = `If the topic has moved to another broker, these may be copies of events that the group handled there, which this command cannot see.
Before you add --discard, check with the config files of all services that "seambus swap status" reports done and "seambus verify" exits with 0.
Both see only events that an outbox still retains, not those from Bus.Publish or external producers.`

func (f *logFlags) remove(ctx context.Context, c *cobra.Command, db *sql.DB, prefix sqllog.Option) error {
	lost, err := f.orDiscard(logs.RemoveFinishedGroup(ctx, db, f.topic, f.group, prefix), "start the group's service to handle them",
		func() error { return logs.RemoveGroup(ctx, db, f.topic, f.group, prefix) })
	if _, refused := errors.AsType[*loggroups.NotHandledError](err); refused {
		return fmt.Errorf("%w\n%s", err, afterAMove)
	}
	if errors.Is(err, loggroups.ErrNoGroup) {
		return fmt.Errorf("%w: %w: run `seambus log groups` to list the groups", errUsage, err)
	}
	if err == nil {
		c.Printf("removed group %s of topic %s; events that it had not handled: %d\n", f.group, f.topic, lost)
	}
	return err
}

func (f *logFlags) removeTopic(ctx context.Context, c *cobra.Command, db *sql.DB, prefix sqllog.Option) error {
	lost, err := f.orDiscard(logs.RemoveFinishedTopic(ctx, db, f.topic, prefix), "the first group that subscribes will receive them",
		func() error { return logs.RemoveTopic(ctx, db, f.topic, prefix) })
	if err == nil {
		c.Printf("deleted topic %s; events that no group had handled: %d\n", f.topic, lost)
	}
	return err
}

// orDiscard returns err. But if events are not handled and --discard is set, it calls discard and
// returns how many these were.
func (f *logFlags) orDiscard(err error, remedy string, discard func() error) (lost int64, _ error) {
	left, found := errors.AsType[*loggroups.NotHandledError](err)
	switch {
	case !found:
		return 0, err
	case f.discard:
		return left.Messages, discard()
	default:
		return 0, fmt.Errorf("%w, so nothing was removed: %s; add --discard to delete them anyway", err, remedy)
	}
}

// with runs fn on the database of the log.
func (f *logFlags) with(c *cobra.Command, fn func(ctx context.Context, db *sql.DB, prefix sqllog.Option) error) error {
	p, prefix, err := f.tables(c)
	if err != nil {
		return err
	}
	return p.with(c.Context(), func(db *sql.DB) error { return fn(c.Context(), db, sqllog.WithTablePrefix(prefix)) })
}

func (f *logFlags) tables(c *cobra.Command) (place, string, error) {
	if f.config == "" {
		if err := dialect.CheckPrefix(f.prefix); err != nil {
			return place{}, "", fmt.Errorf("%w: --prefix: %w", errUsage, err)
		}
		p, err := f.given()
		return p, f.prefix, err
	}
	cfg, err := f.load(c)
	if err != nil {
		return place{}, "", err
	}
	at, prefix, ok := cfg.TransportTables()
	if !ok {
		return place{}, "", noTablesError{fmt.Errorf("%w: the transport of %s is %s, which has no tables", errUsage, f.config, cfg.Transport.Name)}
	}
	p, err := f.configured(cfg, at)
	return p, prefix, err
}

func (f *logFlags) list(ctx context.Context, c *cobra.Command, db *sql.DB, prefix sqllog.Option) error {
	groups, err := logs.Groups(ctx, db, prefix)
	if err != nil {
		return err
	}
	if f.asJSON {
		type group struct {
			loggroups.Group

			IdleSeconds float64 `json:"idle_seconds"`
		}
		all := make([]group, len(groups))
		for i, g := range groups {
			all[i] = group{g, g.Idle.Seconds()}
		}
		return printJSON(c.OutOrStdout(), all)
	}
	var t table
	t.row("TOPIC", "GROUP", "NOT HANDLED", "MEMBERS", "WITHOUT MEMBERS FOR")
	for _, g := range groups {
		idle := "-"
		if g.Members == 0 {
			idle = g.Idle.Round(time.Second).String()
		}
		t.row(g.Topic, g.Name, g.Lag, g.Members, idle)
	}
	return t.print(c.OutOrStdout())
}
