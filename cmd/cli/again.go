package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// againFlags are the flags of `backfill --again`.
type againFlags struct {
	set          bool
	key, by, why string
}

func (a *againFlags) bind(flags *pflag.FlagSet) {
	flags.BoolVar(&a.set, "again", false, "reprocess events that the group has already handled; requires --since or --key")
	flags.StringVar(&a.key, "key", "", "with --again: only events with this partition key")
	flags.StringVar(&a.by, "by", "", "with --again: your name, for the audit log")
	flags.StringVar(&a.why, "why", "", "with --again: reason, for the audit log")
}

func (f *backfillFlags) checkAgain(c *cobra.Command) error {
	a := &f.again
	if !a.set {
		if *a != (againFlags{}) {
			return errors.New("--key, --by and --why require --again")
		}
		return nil
	}
	var errs []error
	if c.Flags().Changed("key") && a.key == "" {
		errs = append(errs, errors.New("--key is empty: omit it to select all keys"))
	}
	if a.key == "" && f.since == "" {
		errs = append(errs, errors.New("--again requires --since or --key"))
	}
	if f.end || f.past.OutOfOrder || f.past.Rate != 0 {
		errs = append(errs, errors.New("--again cannot be combined with --end, --out-of-order or --rate"))
	}
	if !dialect.Signed(a.by, a.why) {
		errs = append(errs, errAudit)
	}
	return errors.Join(errs...)
}

// handleAgain runs `backfill --again`.
func (f *backfillFlags) handleAgain(c *cobra.Command, in *inbox.Inbox) error {
	read, told := 0, time.Now()
	selected := func(ctx context.Context, after string, add func(*message.Message, string) error) error {
		return f.past.History(ctx, after, func(msg *message.Message, position string) error {
			if time.Since(told) >= backfillNews {
				told = time.Now()
				c.PrintErrf("read %d events\n", read)
			}
			if f.again.key != "" && transport.EventKey(msg) != f.again.key {
				return ctx.Err()
			}
			read++
			return add(msg, position)
		})
	}
	n, err := in.HandleAgain(c.Context(), f.past.Group, f.past.Topic, selected, f.again.by, f.again.why)
	switch {
	case errors.As(err, new(*outbox.HistoryGapError)):
		return fmt.Errorf("%w; rerun the command with --skip-deleted; until then, the group's live events are blocked", err)
	case err != nil && read > 0, errors.Is(err, context.Canceled):
		return fmt.Errorf("%w; rerun the command with the same flags; until then, the group's live events are blocked", err)
	case err != nil:
		return err
	}
	c.Printf("done: the group will reprocess %d events, then continue with live events\n", n)
	if read > n {
		c.Printf("skipped: %d that the group has not handled, or whose IDs are no longer in its inbox\n", read-n)
	}
	return nil
}
