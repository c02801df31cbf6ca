package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/verify"
)

var (
	errMissing    = errors.New("events are missing")
	errOrphans    = errors.New("groups have handled events that are not in their producers' outboxes (orphans)")
	errUnverified = errors.New("could not verify that all events have arrived")
)

type verifyFlags struct {
	own          ownDrivers
	files        []string
	since        string
	retired      retiredFlag
	json, repair bool
	options      verify.Options
	order        verify.Order
}

func verifyCommand(own ownDrivers) *cobra.Command {
	f := new(verifyFlags)
	f.own = own
	c := &cobra.Command{
		Use: "verify", Short: "Check that each group has received all published events, and repair gaps", Args: usage(cobra.NoArgs),
		Long: `Compares the events in the outboxes with each group's inbox. Pass the config files of all producers and consumers, which can be running or
stopped. The command is read-only unless you add --repair.

It can check only events that an outbox still retains. On Kafka, NATS and sql it reads the waiting messages, so it needs a consumer's
permissions. Other brokers do not expose them, so it waits up to a minute for events that a group has not received. An event that still has
not arrived is reported as missing if a later event with the same key has arrived, and as unknown otherwise. --repair stores both kinds in the
inbox, which deduplicates later copies.

A repair skips a key if it cannot preserve its ordering: the group already has a later event with that key, or is missing one from before
--since or, on SQS, from before its first startup. The output lists these events. With --dry-run, the exit code is 5 if there is anything to repair.

Exit codes: 0 nothing is missing or all was repaired, 5 events are missing or are orphans (which a repair cannot fix), 7 something could not be checked.`,
		Example: `  seambus verify --config shop.yaml --config billing.yaml --since 24h
  seambus verify --config shop.yaml --config billing.yaml --repair --by ada --why "billing was restored"`,
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringArrayVar(&f.files, "config", nil, "config `FILE` of a service; repeat for each producer and consumer"+envHelp)
	flags.StringVar(&f.since, "since", "", "skip events published before this time: RFC 3339, or a duration such as 48h")
	flags.StringArrayVar(&f.options.Topics, "topic", nil, "only this topic; may be repeated")
	flags.StringArrayVar(&f.options.Groups, "group", nil, "only this group; may be repeated")
	f.retired.bind(flags)
	flags.IntVar(&f.options.MaxIDs, "ids", 0, "maximum number of events in each list (default: 20, and 1000 with --json)")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.BoolVar(&f.repair, "repair", false, "deliver missing events to their groups")
	flags.BoolVar(&f.order.DryRun, "dry-run", false, "with --repair: count the events without repairing them")
	flags.BoolVar(&f.order.OutOfOrder, "out-of-order", false, "with --repair: repair even if the group has a later event with the same key; older data may overwrite newer data")
	flags.StringVar(&f.order.By, "by", "", "with --repair: your name, for the audit log")
	flags.StringVar(&f.order.Why, "why", "", "with --repair: reason, for the audit log")
	return c
}

func (f *verifyFlags) run(c *cobra.Command, _ []string) (err error) {
	if err := f.check(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	if f.options.MaxIDs == 0 && !f.json {
		f.options.MaxIDs = 20
	}
	f.options.Progress = progressTo(c.ErrOrStderr())
	all, err := loadCompared(c, f.files, f.own)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, all.close()) }()
	f.options.Retired = all.retired(f.options.Retired)
	misconfigured := f.warnOfSystem(c)
	r, err := all.with(c.Context(), func(services []verify.Service) (*verify.Report, error) {
		if f.repair {
			return verify.Repair(c.Context(), services, f.options, f.order)
		}
		return verify.Compare(c.Context(), services, f.options)
	})
	switch {
	case r == nil:
	case f.json:
		err = errors.Join(err, printJSON(c.OutOrStdout(), r))
	default:
		err = errors.Join(err, f.print(c.OutOrStdout(), r))
	}
	if err != nil {
		return err
	}
	if err = f.verdict(r); err != nil && misconfigured {
		return fmt.Errorf("first correct the config files as described in the warnings above, or more events will be lost; %w", err)
	}
	return err
}

// warnOfSystem prints the mistakes in the files that make groups miss events, and reports whether there are any.
func (f *verifyFlags) warnOfSystem(c *cobra.Command) (found bool) {
	selects := func(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	for _, one := range (systemFiles{files: f.files, own: f.own, retired: f.options.Retired}).compare(c.Context()) {
		if one.Kind == system.KindStranded { // the report contains it
			continue
		}
		if one.Level != system.Unknown && one.Topic != "" && selects(f.options.Topics, one.Topic) && selects(f.options.Groups, one.Group) {
			warnOnce(c, printable(one.String()))
			found = true
		}
	}
	return found
}

func (f *verifyFlags) check() (err error) {
	var errs []error
	if len(f.files) == 0 {
		errs = append(errs, errors.New("--config FILE is required for each producer and consumer"))
	}
	if f.options.Since, err = input.Time(f.since, time.Now()); err != nil {
		errs = append(errs, fmt.Errorf("--since: %w", err))
	} else if f.options.Since.After(time.Now()) {
		errs = append(errs, fmt.Errorf("--since is %.40q, want a time in the past", f.since))
	}
	if slices.Contains(f.options.Topics, "") || slices.Contains(f.options.Groups, "") {
		errs = append(errs, errors.New("--topic or --group is empty: omit it to select all values"))
	}
	if f.options.Retired, err = f.retired.parse(f.files); err != nil {
		errs = append(errs, err)
	}
	if f.options.MaxIDs < 0 {
		errs = append(errs, fmt.Errorf("--ids is %d, want 1 or more", f.options.MaxIDs))
	}
	if !f.repair && f.order != (verify.Order{}) {
		errs = append(errs, errors.New("--dry-run, --out-of-order, --by and --why require --repair"))
	}
	if f.repair && !f.order.DryRun && !dialect.Signed(f.order.By, f.order.Why) {
		errs = append(errs, errAudit)
	}
	return errors.Join(errs...)
}

// progressTo returns a function that prints a line every five seconds.
func progressTo(w io.Writer) func(topic, group string, done, total int64) {
	told := time.Now()
	return func(topic, group string, done, total int64) {
		if time.Since(told) >= backfillNews {
			told = time.Now()
			sayf(w, "%s: read %d of %d rows\n", printable(topic+"/"+group), done, total)
		}
	}
}

// verdict returns the error that decides the exit code. After a repair it describes what is left to repair.
func (f *verifyFlags) verdict(r *verify.Report) error {
	var missing, orphans, refused, given int64
	doubts := len(r.Doubts) + len(r.UnreadTopics)
	for i := range r.Groups {
		g := &r.Groups[i]
		missing, orphans, refused, doubts = missing+g.Missing, orphans+g.Orphans, refused+g.Refused, doubts+len(g.Doubts)
		given += g.Repaired
	}
	switch repaired := f.repair && !f.order.DryRun; {
	case refused > 0:
		return fmt.Errorf("%w: %d cannot be repaired in order (the output shows the reason for each key); "+
			"if the group's handlers accept older events after newer ones, add --out-of-order; "+
			"a transport without ordering also requires this flag, because the repair then ignores the events' versions", errMissing, refused)
	case missing > 0 && !repaired:
		return fmt.Errorf("%w: %d; deliver them to their groups with --repair --by NAME --why REASON", errMissing, missing)
	case given > 0 && !repaired: // the broker may not show whether it has them
		return fmt.Errorf("%w, or have not arrived yet: %d; deliver them to their groups with --repair --by NAME --why REASON", errMissing, given)
	case orphans > 0 && given > 0 && repaired:
		return fmt.Errorf("the repair succeeded (events delivered to groups: %d), but %w", given, orphansError(orphans, doubts))
	case orphans > 0:
		return orphansError(orphans, doubts)
	case doubts > 0:
		return errUnverified
	}
	return nil
}

func orphansError(orphans int64, doubts int) error {
	advice := `A repair cannot restore orphans. Was their producer's database restored, or did it lose commits?
If the producer recorded them in handlers, as a saga does, repair its groups and start it, so that it records them again.
They get the same IDs, so groups deduplicate them and they are no longer orphans. docs/reference/handling.md lists the exceptions.
For orphans that remain, correct the data for their keys, then verify with --since.
Events sent with Bus.Publish can also look like orphans. See docs/reference/commands.md#verify.`
	if doubts > 0 {
		advice += "\nSome things could not be checked and are reported as unknown."
	}
	return fmt.Errorf("%w: %d\n%s", errOrphans, orphans, advice)
}

// statusWord returns a group's status for people. In JSON, orphans and repaired events also have the
// status missing.
func (f *verifyFlags) statusWord(g *verify.Group) string {
	switch {
	case g.Missing > 0 && !f.repairedAll(g):
		return string(verify.Missing)
	case g.Orphans > 0:
		return "orphans"
	case len(g.Doubts) > 0:
		return string(verify.Unknown)
	case f.repairedAll(g):
		return "repaired"
	}
	return string(g.Status)
}

// repairedAll reports whether this command has stored all events that the group lacked.
func (f *verifyFlags) repairedAll(g *verify.Group) bool {
	return g.Repaired > 0 && g.Refused == 0 && !f.order.DryRun
}

func (f *verifyFlags) print(out io.Writer, r *verify.Report) error {
	var t table
	t.row("TOPIC", "GROUP", "STATUS", "HANDLED", "ON ITS WAY", "FAILED", "DEAD", "HELD", "STALE", "DISCARDED", "IGNORED", "UNKNOWN", "MISSING", "ORPHANS", "SERVICE")
	for i := range r.Groups {
		g := &r.Groups[i]
		t.row(g.Topic, g.Group, f.statusWord(g), g.Applied, g.OnItsWay, g.Failed, g.Dead, g.Held, g.Stale, g.Discarded, g.Ignored, g.Unknown, g.Missing, g.Orphans, g.Service)
	}
	err := t.print(out)
	for i := range r.Groups {
		g := &r.Groups[i]
		name := groupName(r, g)
		title := name + ": missing"
		if f.repairedAll(g) {
			title = name + ": were lost, and are now stored for the group"
		}
		printIDs(out, title, g.MissingEvents, g.Missing)
		printIDs(out, name+": handled, but the producer does not have them", g.OrphanEvents, g.Orphans)
		title = name + ": unknown"
		if f.repairedAll(g) && len(g.Doubts) == 0 {
			title = name + ": had not arrived, and are now stored for the group"
		}
		printIDs(out, title, g.UnknownEvents, g.Unknown)
		printIDs(out, name+": cannot be repaired in order", g.RefusedEvents, g.Refused)
		printIDs(out, name+": handled once, and a copy with other content was dropped; compare them if more than a timestamp can differ", g.ChangedEvents, g.Changed)
		if g.BeforeGroup > 0 {
			sayf(out, "%s: %d before the group's time, because it started with new events\n", name, g.BeforeGroup)
		}
		if g.Direct > 0 {
			sayf(out, "not checked: %s: rpc requests and events from `seambus publish`, which no outbox contains (%d handled)\n", name, g.Direct)
		}
		if !g.KeptFrom.IsZero() {
			sayf(out, "not checked: %s: events from before %s, which the outbox or the inbox no longer retains\n", name, g.KeptFrom.Format(time.RFC3339))
		}
		for _, doubt := range g.Doubts {
			sayf(out, "unknown: %s: %s\n", name, printable(doubt))
		}
		if g.Repaired > 0 && f.order.DryRun {
			sayf(out, "%s: would repair %d\n", name, g.Repaired)
		} else if g.Repaired > 0 {
			sayf(out, "%s: repaired %d; they are now stored for the group\n", name, g.Repaired)
		}
		if g.Reused > 0 {
			sayf(out, "%s: %d have reused IDs; a repair stores them as stale, and `seambus deadletter redrive --stale` then lets the group handle them\n", name, g.Reused)
		}
	}
	for _, topic := range r.UnreadTopics {
		sayf(out, "unknown: no group of these services reads topic %s\n", printable(topic))
	}
	for _, doubt := range r.Doubts {
		sayf(out, "unknown: %s\n", printable(doubt))
	}
	if !f.order.DryRun && slices.ContainsFunc(r.Groups, func(g verify.Group) bool { return g.Repaired > 0 }) {
		sayf(out, "The counts are from before the repair. Let the groups run, and rerun `seambus verify` until the status is complete.\n")
	}
	return err
}

// groupName returns topic/group, and the service too if another one has the same group.
func groupName(r *verify.Report, g *verify.Group) string {
	name := g.Topic + "/" + g.Group
	if slices.ContainsFunc(r.Groups, func(o verify.Group) bool { return o.Topic == g.Topic && o.Group == g.Group && o.Service != g.Service }) {
		name += " of " + g.Service
	}
	return printable(name)
}

func printIDs(out io.Writer, title string, events []verify.Event, total int64) {
	if len(events) == 0 {
		return
	}
	sayf(out, "\n%s:\n", title)
	for _, e := range events {
		line := fmt.Sprintf("%s  key %q", printable(e.ID), e.Key)
		if e.Type != "" {
			line += "  " + printable(e.Type)
		}
		if e.Overtaken {
			line += "  (the group has a later event of this key)"
		}
		if e.Refusal != "" {
			line += "  (" + e.Refusal + ")"
		}
		if e.Reused {
			line += "  (the group has handled another event with this id)"
		}
		sayf(out, "  %s\n", line)
		printOrigin(out, "handled", e.Applied)
		printOrigin(out, "dropped: recorded", e.Dropped)
	}
	if more := total - int64(len(events)); more > 0 {
		sayf(out, "  and %d more; list them with --ids %d\n", more, total)
	}
}

func printOrigin(out io.Writer, what string, o *verify.Origin) {
	if o != nil {
		place := cmp.Or(o.Place, "a row that is in none of the given outboxes")
		sayf(out, "    %s at %s, key %q, from %s\n", what, o.At.Format(time.RFC3339), o.Key, printable(place))
	}
}
