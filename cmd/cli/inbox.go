package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/input"
)

func inboxCommand(own ownDrivers) *cobra.Command {
	var f connection
	var o inbox.ForgetRequest
	var since string
	group := &cobra.Command{
		Use: "inbox", Short: "Pause, resume and rename groups, and let them handle events again", Args: usage(cobra.NoArgs),
	}
	f.bind(group.PersistentFlags())
	forget := &cobra.Command{
		Use: "forget", Short: "Delete the record that a group has handled events, so that it handles them again after a replay", Args: usage(cobra.NoArgs),
		Long: `Deletes the record that a group has handled events, so that it handles them again after "seambus outbox replay".

If a new event of a key arrives between the two commands, the replayed events follow it, or become stale. So while producers run, use
"seambus backfill --again" instead.`,
		Example: "  seambus inbox forget --config seambus.yaml --group shipping --key 41 --by ann --why 'replay after a bug' --dry-run",
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if o.Since, err = input.Time(since, time.Now()); err != nil {
				err = fmt.Errorf("--since: %w", err)
			}
			if o.Group == "" || o.Key == "" && since == "" {
				err = errors.Join(err, errors.New("--group is required, and also --key or --since"))
			}
			if !dialect.Signed(o.By, o.Why) {
				err = errors.Join(err, errAudit)
			}
			if err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			return f.withInbox(c, func(in *inbox.Inbox) error {
				n, err := in.Forget(c.Context(), o)
				if err != nil {
					return err
				}
				what := "forgotten"
				if o.DryRun {
					what = "would be forgotten"
				}
				c.Printf("%s: %d\n", what, n)
				return nil
			})
		},
	}
	forget.Flags().StringVar(&o.Group, "group", "", "the group; required")
	forget.Flags().StringVar(&o.Key, "key", "", "the events of this partition key")
	forget.Flags().StringVar(&since, "since", "", "the events handled at this time or later: RFC 3339, or a duration before now, for example 2h")
	forget.Flags().StringVar(&o.By, "by", "", "your name, for the audit; required")
	forget.Flags().StringVar(&o.Why, "why", "", "the reason, for the audit; required")
	forget.Flags().BoolVar(&o.DryRun, "dry-run", false, "change nothing; show how many events match")
	group.AddCommand(append(pauseCommands(&f), forget, renameCommand(&f, own))...)
	return group
}
