package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/outbox"
)

// backfillFlags are the flags of the command backfill.
type backfillFlags struct {
	connection
	from, name string
	since      string
	end        bool
	skip       bool
	past       inbox.Backfill
	again      againFlags
}

func backfillCommand() *cobra.Command {
	f := new(backfillFlags)
	c := &cobra.Command{
		Use: "backfill", Short: "Deliver a topic's past events to a new group, or reprocess them", Args: usage(cobra.NoArgs),
		Long: `Delivers events that an outbox has already published to a new group. No other group receives them.

Start this command before the group's service runs for the first time, then start the service. The group handles the past events first,
preserving per-key ordering, while its live events wait. An event that is in the outbox and also arrives live is handled once. The command
exits when all past events are stored in the inbox. If it is interrupted, rerun it: it resumes where it stopped.

The group requires an inbox. On Kafka and the sql transport, a new group receives all events that the topic still retains without a backfill.

With --again, the group reprocesses events that it has already handled: once each, in order, and before new events with the same key. The
services can keep running. If the command is interrupted, rerun it with the same flags.

--again skips dead letters, stale events and discarded events, and a key that is blocked by a dead letter stays blocked. The command reads
only one outbox, so if several producers record events with the same key, those events may be reprocessed out of order.`,
		Example: `  seambus backfill --config search.yaml --from shop.yaml --group search --topic orders --since 2026-01-31T00:00:00Z
  seambus backfill --again --config shipping.yaml --from shop.yaml --group shipping --topic orders --key 41 --by ada --why "bug in totals"`,
		RunE: f.run,
	}
	flags := c.Flags()
	f.bind(flags)
	flags.Lookup("config").Usage = "config `FILE` of the group's service, whose inbox receives the events"
	flags.StringVar(&f.from, "from", "", "config `FILE` of the producer (default: same as --config)"+envHelp)
	flags.StringVar(&f.name, "outbox", "", "outbox to read (default: the producer's only outbox)")
	flags.StringVar(&f.past.Group, "group", "", "group that receives the events; required")
	flags.StringVar(&f.past.Topic, "topic", "", "topic name; required")
	flags.StringVar(&f.since, "since", "", "only events recorded at or after this time: RFC 3339, or a duration such as 48h (default: all that the outbox retains)")
	flags.Float64Var(&f.past.Rate, "rate", 0, "maximum events per second (default: no limit); not with --again")
	flags.BoolVar(&f.past.OutOfOrder, "out-of-order", false, "backfill even if the group has already handled newer events of the topic")
	flags.BoolVar(&f.skip, "skip-deleted", false, "skip past events that the outbox deleted before they were read, instead of failing")
	flags.BoolVar(&f.end, "end", false, "cancel an unfinished backfill: the group skips the remaining past events and continues with live ones")
	f.again.bind(flags)
	return c
}

func (f *backfillFlags) run(c *cobra.Command, _ []string) error {
	since, err := input.Time(f.since, time.Now())
	if err != nil {
		err = fmt.Errorf("--since: %w", err)
	}
	if f.past.Group == "" || f.past.Topic == "" {
		err = errors.Join(err, errors.New("--group and --topic are required"))
	}
	if math.IsNaN(f.past.Rate) || f.past.Rate < 0 {
		err = errors.Join(err, fmt.Errorf("--rate is %v, want 0 or more", f.past.Rate))
	}
	if err = errors.Join(err, f.checkAgain(c)); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	if err := f.checkConfig(c); err != nil {
		return err
	}
	if f.end {
		return f.withInbox(c, func(in *inbox.Inbox) error { return f.stop(c, in) })
	}
	return f.withSource(c, func(op *outbox.Operator) error {
		if oldest := time.Now().Add(-op.Retention()); since.Before(oldest) {
			c.PrintErrf("the outbox retains published events for %.0f hours, so older ones cannot be backfilled\n", op.Retention().Hours())
		}
		if failed, err := op.Rows(c.Context(), outbox.Filter{State: outbox.StateFailed, Topic: f.past.Topic, Limit: 1}); err != nil {
			return err
		} else if len(failed) > 0 {
			c.PrintErrf("the outbox contains failed events of %s, such as %s: the group receives them only after an operator retries them\n", f.past.Topic, printable(failed[0].ID))
		}
		if some, err := op.Rows(c.Context(), outbox.Filter{Topic: f.past.Topic, Limit: 1}); err != nil {
			return err
		} else if len(some) == 0 {
			c.PrintErrf("the outbox has no events of topic %s; if the name is wrong, interrupt this command and rerun it with --end\n", printable(f.past.Topic))
		}
		f.past.History = f.skipping(c, op.History(f.past.Topic, since))
		return f.withInbox(c, func(in *inbox.Inbox) error {
			if f.again.set {
				return f.handleAgain(c, in)
			}
			if err := f.resume(c, in); err != nil {
				return err
			}
			return f.fill(c, in)
		})
	})
}

// resume checks that an unfinished backfill continues with the same --since.
func (f *backfillFlags) resume(c *cobra.Command, in *inbox.Inbox) error {
	s, found, err := in.BackfillStatus(c.Context(), f.past.Group, f.past.Topic)
	if err != nil || !found || !s.Finished.IsZero() || s.Position == "" || s.Position == metadata.RepairPosition { // Backfill refuses to continue a repair
		return err
	}
	began, _, err := private.Of((*outbox.Outbox)(nil)).HistoryProgress(s.Position)
	if err != nil {
		return err
	}
	since, err := input.Time(f.since, s.Began) // a duration counts back from the time at which the backfill began
	if err != nil {
		return err
	}
	flag := "without --since"
	if !began.IsZero() {
		flag = "with --since " + began.Format(time.RFC3339Nano)
	}
	// The command was started a little before the backfill began.
	if since.Sub(began).Abs() > time.Minute {
		return fmt.Errorf("%w: an unfinished backfill of this group was started %s and has read %d events: rerun the command %s to resume it, "+
			"or cancel it with --end and start a new one with --out-of-order", errUsage, flag, s.Events, flag)
	}
	c.PrintErrf("resuming the backfill that was started %s, after %d events\n", flag, s.Events)
	return nil
}

// skipping returns a history that continues after a gap if the operator has allowed it.
func (f *backfillFlags) skipping(c *cobra.Command, read inbox.History) inbox.History {
	return func(ctx context.Context, after string, add func(*message.Message, string) error) error {
		for {
			err := read(ctx, after, add)
			gap, found := errors.AsType[*outbox.HistoryGapError](err)
			if !found || !f.skip {
				return err
			}
			c.PrintErrf("%v; the group will not receive them\n", gap)
			after = gap.Position
		}
	}
}

// checkConfig returns an error if the configuration lacks what a backfill needs. It warns if the
// configuration has settings for subscriptions, but not for this one.
func (f *backfillFlags) checkConfig(c *cobra.Command) error {
	if f.config == "" {
		return nil
	}
	cfg, err := f.load(c)
	switch {
	case err != nil:
		return err
	case cfg.Inbox == nil:
		return fmt.Errorf("%w: %s has no inbox, which a backfill requires: add the inbox section and run `%s`", errUsage, f.config, migrateUp)
	case f.end:
		return nil
	case f.from == "" && len(cfg.Outboxes) == 0:
		return fmt.Errorf("%w: %s has no outboxes: pass the producer's config file with --from", errUsage, f.config)
	}
	if f.from != "" {
		var both services // only for the warnings about their variables; withSource reports the errors
		_, _ = both.load(c, f.config)
		_, _ = both.load(c, f.from)
	}
	name := f.past.Topic + "/" + f.past.Group
	if _, known := cfg.Subscriptions[name]; !known && len(cfg.Subscriptions) > 0 {
		c.PrintErrf("%s has no subscription %s, only %s; if the name is wrong, interrupt this command and rerun it with --end\n",
			f.config, printable(name), strings.Join(slices.Sorted(maps.Keys(cfg.Subscriptions)), ", "))
	}
	return nil
}

// withSource runs fn on the outbox that has the past events.
func (f *backfillFlags) withSource(c *cobra.Command, fn func(*outbox.Operator) error) error {
	source := outboxFlags{connection: f.connection, prefixes: []string{"seambus_"}}
	if f.from != "" {
		source.connection = connection{config: f.from}
	}
	if f.name != "" {
		source.names = []string{f.name}
	}
	opened := false
	err := source.onOne(c, func(_ *cobra.Command, op *outbox.Operator) error { opened = true; return fn(op) })
	if err != nil && !opened && f.from != "" {
		_ = c.Flags().Set("config", f.from) // run adds this flag to a command that the error recommends
	}
	return err
}

func (f *backfillFlags) stop(c *cobra.Command, in *inbox.Inbox) error {
	s, _, err := in.BackfillStatus(c.Context(), f.past.Group, f.past.Topic)
	if err != nil {
		return err
	}
	ended, err := in.EndBackfill(c.Context(), f.past.Group, f.past.Topic)
	if err == nil && !ended {
		c.Println("this group has no unfinished backfill of this topic")
	} else if err == nil {
		if s.Position == metadata.RepairPosition {
			c.PrintErrln("this was a repair or a backfill with --again, so live events are now handled before the events that it had not read; rerun that command")
		}
		c.Printf("ended after %d%s past events: the group continues with its live events\n", s.Events, total(s))
	}
	return err
}

// backfillNews is how often the command prints its progress.
const backfillNews = 5 * time.Second

// total returns " of about" and the number of past events, or nothing if it is unknown.
func total(s inbox.BackfillStatus) string {
	_, left, err := private.Of((*outbox.Outbox)(nil)).HistoryProgress(s.Position)
	if err != nil || left == 0 {
		return ""
	}
	return fmt.Sprintf(" of about %d", s.Events+left)
}

// waiting says what the past events wait for that are not handled yet.
func waiting(s inbox.BackfillStatus) string {
	text := fmt.Sprintf("%d are waiting for their handlers", s.Waiting-s.Held)
	if s.Held > 0 {
		text += fmt.Sprintf(" and %d are blocked by dead letters until you redrive or discard those with `seambus deadletter`", s.Held)
	}
	return text
}

func (f *backfillFlags) fill(c *cobra.Command, in *inbox.Inbox) error {
	var told time.Time
	var subscribed bool
	f.past.Progress = func(s inbox.BackfillStatus) {
		switch {
		case !told.IsZero() && time.Since(told) < backfillNews && s.Subscribed == subscribed:
			return
		case !s.Subscribed && told.IsZero():
			c.PrintErrf("live events of group %s are now blocked; start its service, which must subscribe to %s\n", f.past.Group, f.past.Topic)
		case s.Subscribed && !subscribed:
			c.PrintErrf("group %s has subscribed\n", f.past.Group)
		case s.Subscribed:
			c.PrintErrf("read %d%s events, of which %s\n", s.Events, total(s), waiting(s))
		}
		if p, paused, _ := in.Paused(c.Context(), f.past.Topic, f.past.Group); paused && s.Subscribed { // the backfill reports errors of the database
			c.PrintErrf("%s has paused the group: %s; it continues after `seambus inbox resume`\n", printable(p.By), printable(p.Why))
		}
		told, subscribed = time.Now(), s.Subscribed
	}
	s, err := in.Backfill(c.Context(), f.past)
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("interrupted after %d events: rerun the command to resume; until then, the group's live events are blocked", s.Events)
	case errors.Is(err, inbox.ErrNotNew):
		return fmt.Errorf("%w; to handle the past events anyway, after newer ones, add --out-of-order", err)
	case errors.As(err, new(*outbox.HistoryGapError)):
		return fmt.Errorf("%w; increase the outbox's retention to keep the remaining events, and rerun the command with --skip-deleted; "+
			"until then, the group's live events are blocked", err)
	case err != nil:
		return err
	}
	c.Printf("done: %d past events, of which %s; live events follow\n", s.Events, waiting(s))
	return nil
}
