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
		Use: "inbox", Short: "Pause, resume and rename groups, and reset deduplication", Args: usage(cobra.NoArgs),
	}
	f.bind(group.PersistentFlags())
	forget := &cobra.Command{
		Use: "forget", Short: "Delete a group's deduplication records, so that it reprocesses replayed events", Args: usage(cobra.NoArgs),
		Long: `Deletes the IDs of handled events from the inbox, so that the group reprocesses those events after "seambus outbox replay".

If a new event arrives between the two commands, replayed events with the same key are handled after it or become stale. While producers
are running, use "seambus backfill --again" instead.`,
		Example: "  seambus inbox forget --config seambus.yaml --group shipping --key 41 --by ann --why 'replay after a bug' --dry-run",
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if o.Since, err = input.Time(since, time.Now()); err != nil {
				err = fmt.Errorf("--since: %w", err)
			}
			if o.Group == "" || o.Key == "" && since == "" {
				err = errors.Join(err, errors.New("--group and either --key or --since are required"))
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
	forget.Flags().StringVar(&o.Group, "group", "", "group name; required")
	forget.Flags().StringVar(&o.Key, "key", "", "only events with this partition key")
	forget.Flags().StringVar(&since, "since", "", "only events handled at or after this time: RFC 3339, or a duration such as 2h")
	forget.Flags().StringVar(&o.By, "by", "", "your name, for the audit log; required")
	forget.Flags().StringVar(&o.Why, "why", "", "reason, for the audit log; required")
	forget.Flags().BoolVar(&o.DryRun, "dry-run", false, "count the matching events without changing them")
	group.AddCommand(append(pauseCommands(&f), forget, renameCommand(&f, own))...)
	return group
}
