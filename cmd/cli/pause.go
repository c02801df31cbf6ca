package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/transport"
)

var errNoSubscription = errors.New("nothing was changed")

// pauseFlags are the flags of `inbox pause` or `inbox resume`, and what the command does.
type pauseFlags struct {
	*connection
	order     inbox.Pause
	force     bool
	give      func(*inbox.Inbox, context.Context, inbox.Pause) (bool, error)
	done, not string
}

// pauseCommands returns the commands that pause, resume and list subscriptions.
func pauseCommands(f *connection) []*cobra.Command {
	pausing := &pauseFlags{connection: f, give: (*inbox.Inbox).Pause, done: "is paused", not: "was already paused"}
	pause := pausing.command(&cobra.Command{
		Use: "pause", Short: "Pause a group in all its processes",
		Long: `Stops a group from handling events until it is resumed. All its processes pause within about a second, and stay paused after a restart.
Events wait on the broker, which deletes them if the pause outlasts its retention.

The exit code is 4 if the subscription is in neither the inbox nor the config file.`,
		Example: "  seambus inbox pause --config seambus.yaml --group shipping --topic orders --by ann --why 'the warehouse is down'",
	})
	pause.Flags().BoolVar(&pausing.force, "force", false, "pause even a subscription that has never run; requires --topic")
	resuming := &pauseFlags{connection: f, give: (*inbox.Inbox).Resume, done: "is resumed", not: "was not paused"}
	resume := resuming.command(&cobra.Command{
		Use: "resume", Short: "Resume a paused group",
		Example: "  seambus inbox resume --config seambus.yaml --group shipping --topic orders --by ann --why 'the warehouse is back'",
	})
	return []*cobra.Command{pause, resume, pausesCommand(f)}
}

func (f *pauseFlags) command(c *cobra.Command) *cobra.Command {
	c.Args, c.RunE = usage(cobra.NoArgs), f.run
	c.Flags().StringVar(&f.order.Group, "group", "", "group name; required")
	c.Flags().StringVar(&f.order.Topic, "topic", "", "only this topic (default: all of the group's current topics)")
	c.Flags().StringVar(&f.order.By, "by", "", "your name, for the audit log; required")
	c.Flags().StringVar(&f.order.Why, "why", "", "reason, for the audit log; required")
	return c
}

func (f *pauseFlags) run(c *cobra.Command, _ []string) (err error) {
	if f.order.Group == "" {
		err = errors.New("--group is required")
	}
	if f.force && f.order.Topic == "" {
		err = errors.Join(err, errors.New("--force requires --topic"))
	}
	if !dialect.Signed(f.order.By, f.order.Why) {
		err = errors.Join(err, errAudit)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return f.withInbox(c, func(in *inbox.Inbox) error {
		topics, err := f.topics(c, in)
		if err != nil {
			return err
		}
		p := f.order
		for _, p.Topic = range topics {
			changed, err := f.give(in, c.Context(), p)
			if err != nil {
				return err
			}
			text := f.not
			if changed {
				text = f.done
			}
			c.Printf("%s/%s %s\n", p.Topic, p.Group, text)
		}
		return nil
	})
}

// topics returns the topics that the order is for. It refuses an unknown subscription, because an order
// in another service's database would have no effect.
func (f *pauseFlags) topics(c *cobra.Command, in *inbox.Inbox) ([]string, error) {
	if f.force {
		return []string{f.order.Topic}, nil
	}
	var declared []transport.Subscription
	if f.config != "" {
		cfg, err := f.load(c)
		if err != nil {
			return nil, err
		}
		declared = subscriptionsIn(cfg)
	}
	topics, err := fleet.TopicsOf(c.Context(), in, declared, f.order.Group, f.order.Topic)
	if _, unknown := errors.AsType[fleet.UnknownError](err); !unknown {
		return topics, err
	}
	err = fmt.Errorf("%w in %s: %w", errNoSubscription, cmp.Or(f.config, f.dsnEnv), err)
	if c.Flags().Lookup("force") != nil {
		err = fmt.Errorf("%w; if the subscription has never run, add --force", err)
	}
	return nil, err
}

// pauseLine is the output of `inbox pauses --json`.
type pauseLine struct {
	Topic string    `json:"topic"`
	Group string    `json:"group"`
	By    string    `json:"by"`
	Why   string    `json:"why"`
	At    time.Time `json:"at"`
}

func pausesCommand(f *connection) *cobra.Command {
	asJSON := false
	c := &cobra.Command{
		Use: "pauses", Short: "List paused groups", Args: usage(cobra.NoArgs),
		Example: "  seambus inbox pauses --config seambus.yaml",
		RunE: func(c *cobra.Command, _ []string) error {
			return f.withInbox(c, func(in *inbox.Inbox) error {
				all, err := in.Pauses(c.Context())
				if err != nil {
					return err
				}
				lines := make([]pauseLine, len(all))
				var t table
				t.row("TOPIC", "GROUP", "SINCE", "BY", "WHY")
				for i, p := range all {
					lines[i] = pauseLine{p.Topic, p.Group, p.By, p.Why, p.At}
					t.row(p.Topic, p.Group, p.At.Format(time.RFC3339), p.By, p.Why)
				}
				if asJSON {
					return printJSON(c.OutOrStdout(), lines)
				}
				return t.print(c.OutOrStdout())
			})
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}
