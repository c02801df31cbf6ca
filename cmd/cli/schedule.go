package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/label"
	"github.com/seambus/seambus/internal/ops/schedules"
)

type scheduleFlags struct {
	serviceFlags
	outbox, sender string
	order          schedules.Order
	asJSON         bool
}

func scheduleCommand() *cobra.Command {
	f := new(scheduleFlags)
	group := &cobra.Command{Use: "schedule", Short: "Inspect or trigger a schedule", Args: usage(cobra.NoArgs)}
	flags := group.PersistentFlags()
	f.bind(flags)
	flags.StringVar(&f.outbox, "outbox", "", "the schedule's outbox; required only if the name is ambiguous")
	flags.StringVar(&f.sender, "source", "", "the schedule's source; required only if the name is ambiguous")
	flags.BoolVar(&f.asJSON, "json", false, "print JSON")
	show := &cobra.Command{
		Use: "show NAME", Short: "Show a schedule's latest events and their outcomes", Args: usage(cobra.ExactArgs(1)), RunE: f.onSchedule(f.show),
		Example: "  seambus schedule show nightly-report --config shop.yaml --config billing.yaml",
	}
	run := &cobra.Command{
		Use: "run NAME", Short: "Trigger a schedule now", Args: usage(cobra.ExactArgs(1)), RunE: f.onSchedule(f.run),
		Long: `Requests one extra event from a schedule and prints the ID that the event will have. A process that runs the schedule records the event within
seconds. If no such process is running, the request waits, and expires after an hour. The regular schedule is not affected.

The command is safe to rerun. It returns the event of an earlier request if that request is still pending, is less than a minute old, or was
made within the last hour with the same --by and --why.`,
		Example: "  seambus schedule run nightly-report --config seambus.yaml --by ann --why 'the prices were wrong'",
	}
	run.Flags().StringVar(&f.order.By, "by", "", "your name, for the audit log; required")
	run.Flags().StringVar(&f.order.Why, "why", "", "reason, for the audit log; required")
	group.AddCommand(show, run)
	return group
}

// onSchedule returns a command's function that calls fn with the schedule that the argument names.
func (f *scheduleFlags) onSchedule(fn func(*cobra.Command, *schedules.Schedule, []fleet.Service) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) (err error) {
		t, err := f.open(c)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, t.close()) }()
		services := t.distinct()
		all, err := schedules.All(c.Context(), services)
		if err != nil {
			return err
		}
		found, err := schedules.Named(all, args[0])
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		var choices []string
		for _, s := range found {
			choices = append(choices, fmt.Sprintf("--outbox %q --source %q", s.Box.Name(), s.Source))
		}
		found = slices.DeleteFunc(found, func(s schedules.Schedule) bool {
			return cmp.Or(f.outbox, s.Box.Name()) != s.Box.Name() || cmp.Or(f.sender, s.Source) != s.Source
		})
		if len(found) != 1 {
			return fmt.Errorf("%w: %d schedules match %q: choose one with %s", errUsage, len(found), args[0], strings.Join(choices, ", or "))
		}
		return fn(c, &found[0], services)
	}
}

func (f *scheduleFlags) show(c *cobra.Command, s *schedules.Schedule, services []fleet.Service) error {
	h, err := s.Latest(c.Context(), services)
	if err != nil {
		return err
	}
	out := c.OutOrStdout()
	if f.asJSON {
		return printJSON(out, struct {
			scheduleLine
			Latest []schedules.Occurrence `json:"latest"`
		}{scheduleLine{s.Name, s.Source, s.Rule, s.Last, s.Next}, append([]schedules.Occurrence{}, h.Occurrences...)})
	}
	title := fmt.Sprintf("schedule %s of %s: %s", s.Name, s.Source, s.Rule)
	if !s.Next.IsZero() {
		title += ", next at " + s.Next.Format(time.RFC3339)
	}
	sayf(out, "%s\n", printable(title))
	if len(h.Occurrences) == 0 {
		sayf(out, "It has not recorded any events yet.\n")
		return nil
	}
	var t table
	t.row("TIME", "CAUSE", "EVENT", "STATE")
	for i := range h.Occurrences {
		o, cause := &h.Occurrences[i], "due"
		if o.By != "" {
			cause = "run by " + o.By
		}
		t.row(o.Time.Format(time.RFC3339), cause, cmp.Or(o.ID, "-"), outcomeOf(o))
	}
	return t.print(out)
}

// outcomeOf says what became of an occurrence's event in each group.
func outcomeOf(o *schedules.Occurrence) string {
	if o.Event == nil {
		return o.Text
	}
	var answers []string
	for _, a := range o.Event.Answers {
		answer := strings.TrimSpace(a.Service + " group " + a.Group + ": " + label.Answer(a))
		if why := label.Reason(a); why != "" && a.State != fate.Applied {
			answer += " (" + why + ")"
		}
		answers = append(answers, answer)
	}
	return cmp.Or(strings.Join(answers, "; "), "recorded; none of these inboxes has a group for its topic")
}

func (f *scheduleFlags) run(c *cobra.Command, s *schedules.Schedule, _ []fleet.Service) error {
	if !dialect.Signed(f.order.By, f.order.Why) {
		return fmt.Errorf("%w: %w", errUsage, errAudit)
	}
	id, repeated, err := s.Run(c.Context(), f.order)
	if err != nil {
		return err
	}
	out := c.OutOrStdout()
	switch {
	case f.asJSON:
		return printJSON(out, map[string]any{"id": id, "repeated": repeated})
	case repeated:
		sayf(out, "already requested: event %s\nTo request another one, wait until this one is recorded and a minute old, and use a different --why.\n", id)
	default:
		sayf(out, "requested: event %s\nA process that runs the schedule will record it within seconds. The request expires in an hour.\n", id)
	}
	sayf(out, "`seambus schedule show %s` shows its outcome.\n", printable(s.Name))
	return nil
}
