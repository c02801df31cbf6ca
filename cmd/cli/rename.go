package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

var (
	errNotRenamed    = errors.New("the group cannot be renamed")
	errRenameUnknown = errors.New("the group may still be running, so nothing was changed")
)

// membersTimeout limits the questions to the broker.
const membersTimeout = time.Minute

type renameFlags struct {
	*connection
	own                   ownDrivers
	order                 inboxstore.Rename
	dryRun, force, asJSON bool
}

func renameCommand(from *connection, own ownDrivers) *cobra.Command {
	f := &renameFlags{connection: from, own: own}
	c := &cobra.Command{
		Use: "rename", Short: "Rename a stopped group in the inbox, so that it does not reprocess events", Args: usage(cobra.NoArgs),
		Long: `Moves a stopped group's records to a new name in one transaction: its event IDs, dead letters, waiting events, pauses and audit entries.
The broker is not changed, so it treats the new name as a new group. Run with --dry-run first, which also lists the remaining manual steps.

The command refuses to rename a group that is running or is a saga, if the new name already has records, and during a backfill, repair or
broker migration. Without --config, it cannot ask the broker for the group's members or detect a broker migration.

It also refuses if it cannot tell whether the group is running: after a process was killed, if the broker is unreachable, or if neither the
inbox nor the broker tracks the group's processes. In that case, make sure that the group is stopped and add --force.

Exit codes, also with --dry-run: 0 renamed, 1 refused or failed, 4 the group has no records, 7 the group may still be running.`,
		Example: `  seambus inbox rename --config billing.yaml --group mail --to letters --dry-run
  seambus inbox rename --config billing.yaml --group mail --to letters --by ada --why "it also prints letters"`,
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringVar(&f.order.From, "group", "", "the group's old name; required")
	flags.StringVar(&f.order.To, "to", "", "the group's new name; required")
	flags.StringVar(&f.order.By, "by", "", "your name, for the audit log; required without --dry-run")
	flags.StringVar(&f.order.Why, "why", "", "reason, for the audit log; required without --dry-run")
	flags.BoolVar(&f.dryRun, "dry-run", false, "preview the rows that would be renamed")
	flags.BoolVar(&f.force, "force", false, "rename even if it is unknown whether the group is running; has no effect if it is known to be running")
	flags.BoolVar(&f.asJSON, "json", false, "print JSON")
	return c
}

func (f *renameFlags) run(c *cobra.Command, _ []string) error {
	if err := f.check(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	p, err := f.inbox(c)
	if err != nil {
		return err
	}
	r := &rename{renameFlags: f}
	if f.config != "" {
		if r.cfg, err = f.load(c); err != nil {
			return err
		}
	}
	err = p.with(c.Context(), func(db *sql.DB) error {
		if err := (store{place: p, set: dialect.SetInbox, prefix: dialect.DefaultPrefix}).usable(c.Context(), db); err != nil {
			return err
		}
		tables, err := inboxstore.NewRenamer(c.Context(), db, p.dialect)
		if err != nil {
			return err
		}
		return r.run(c.Context(), tables)
	})
	switch {
	case r.report == nil:
		return err
	case f.asJSON:
		return errors.Join(err, printJSON(c.OutOrStdout(), r.report))
	}
	return errors.Join(err, r.report.print(c.OutOrStdout()))
}

func (f *renameFlags) check() (err error) {
	switch o := f.order; {
	case o.From == "" || o.To == "":
		err = errors.New("--group and --to are required")
	case o.From == o.To:
		err = errors.New("--group and --to are the same name")
	default: // the old name may be any, because a plain router takes it from its handler
		err = topicnames.Check("new name", o.To)
	}
	if !f.dryRun && !dialect.Signed(f.order.By, f.order.Why) {
		err = errors.Join(err, errAudit)
	}
	return err
}

// rename is one run of the command.
type rename struct {
	*renameFlags
	cfg    *config.Config         // nil without --config
	broker map[string]memberCount // by topic
	report *renameReport          // nil until the group is found
}

func (r *rename) run(ctx context.Context, tables *inboxstore.Renamer) error {
	from, err := tables.Read(ctx, r.order.From)
	if err != nil {
		return err
	}
	to, err := tables.Read(ctx, r.order.To)
	if err != nil {
		return err
	}
	r.broker = r.askBroker(ctx, from.Topics)
	if err := r.judge(from, to); err != nil || r.dryRun {
		return err
	}
	// A process may have started while the broker was asked, so the transaction judges again.
	err = tables.Rename(ctx, r.order, r.judge)
	if err == nil {
		r.report.Renamed = true
	}
	return err
}

// memberCount is what a broker says about the members of a subscription.
type memberCount struct {
	members int
	// counted is true if the broker knows the group and counts its members. Otherwise zero means nothing.
	counted bool
	err     error
}

func (r *rename) askBroker(ctx context.Context, of map[string]inboxstore.Presence) map[string]memberCount {
	if r.cfg == nil || len(of) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	t, closeIt, err := openToRead(ctx, r.config, r.own)
	if errors.Is(err, errInProcess) {
		return nil
	}
	if err == nil {
		defer func() { _ = closeIt() }() // it has only read
	}
	topics := slices.Sorted(maps.Keys(of))
	answers := together.Each(topics, func(topic string) memberCount {
		if err != nil {
			return memberCount{err: err}
		}
		return countMembers(ctx, t, topic, r.order.From, of[topic])
	})
	all := make(map[string]memberCount)
	for i, topic := range topics {
		all[topic] = answers[i]
	}
	return all
}

func countMembers(ctx context.Context, t transport.Transport, topic, group string, inInbox inboxstore.Presence) memberCount {
	state, err := broker.Of(t).Inspect(ctx, topic, group)
	if err != nil {
		if part, findErr := broker.Of(t).FindMissing(ctx, topic, group); part != "" && findErr == nil { // the group may have left this topic
			return memberCount{}
		}
		return memberCount{err: err}
	}
	// A plain router may have another name on the broker than in the inbox.
	counted := state.Members == 0 && (inInbox.Reports || hasGroup(ctx, t, topic, group))
	return memberCount{members: state.Members, counted: counted}
}

// judge makes the report, and returns an error unless the group may be renamed.
func (r *rename) judge(from, to *inboxstore.GroupRecords) error {
	o := r.order
	if len(from.Rows) == 0 {
		remedy := "check the name, and pass the config file of the group's service"
		if len(to.Rows) > 0 {
			remedy = fmt.Sprintf("group %s has records, and `seambus deadletter audit` shows whether it was already renamed", o.To)
		}
		r.report = nil
		return fmt.Errorf("%w: the inbox has no records of group %q: %s", errNoSubscription, o.From, remedy)
	}
	topics := slices.Sorted(maps.Keys(from.Topics))
	refusals, doubts := r.refusals(from, to, topics), r.doubts(from, topics)
	r.report = &renameReport{Group: o.From, To: o.To, DryRun: r.dryRun, Rows: from.Rows, Refusals: refusals, Doubts: doubts, Notes: r.notes(from, topics)}
	switch {
	case len(refusals) > 0:
		return fmt.Errorf("%w: %s", errNotRenamed, strings.Join(refusals, "; "))
	case len(doubts) > 0 && !r.force:
		return fmt.Errorf("%w: make sure that it is stopped, then add --force", errRenameUnknown)
	}
	return nil
}

// refusals returns the reasons against the rename that --force does not override.
func (r *rename) refusals(from, to *inboxstore.GroupRecords, topics []string) []string {
	all := []string{}
	if from.Saga {
		all = append(all, "it is a saga, whose instances, deadlines and event IDs depend on its name: keep the name")
	}
	if len(to.Rows) > 0 || to.Saga {
		all = append(all, r.order.To+" already has records: choose a name that has never run on this inbox")
	}
	if from.Backfills {
		all = append(all, "its backfill or repair is not finished: finish that first")
	}
	var running []string
	for _, topic := range topics {
		if r.cfg != nil && r.cfg.Route(topic).From != "" {
			all = append(all, "topic "+topic+" is migrating to another broker: finish that first")
		}
		if from.Topics[topic].Members > 0 || r.broker[topic].members > 0 {
			running = append(running, topic)
		}
	}
	if running != nil {
		all = append(all, "it is still consuming "+strings.Join(running, ", ")+": stop all its processes, or wait up to 90 seconds if they were killed")
	}
	return all
}

// doubts returns the reasons why a process may run although none is known to.
func (r *rename) doubts(from *inboxstore.GroupRecords, topics []string) []string {
	all := []string{}
	if len(topics) == 0 {
		all = append(all, "The inbox has no topics for the group, so its processes cannot be detected.")
	}
	for _, topic := range topics {
		inInbox, onBroker := from.Topics[topic], r.broker[topic]
		if inInbox.Members > 0 || onBroker.members > 0 { // it is a refusal
			continue
		}
		for _, host := range inInbox.Hosts {
			all = append(all, fmt.Sprintf("Process %s has not reported a shutdown: it is either running or was killed.", host))
		}
		if onBroker.err != nil {
			all = append(all, fmt.Sprintf("The members on the broker are unknown: %v.", onBroker.err))
		} else if !inInbox.Reports && !onBroker.counted {
			all = append(all, fmt.Sprintf("Neither the inbox nor a broker reports which processes consume %s.", topic))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// notes returns what the rename does not do, and what follows from that.
func (r *rename) notes(from *inboxstore.GroupRecords, topics []string) []string {
	o := r.order
	all := []string{fmt.Sprintf("The broker is not changed, so %s does not inherit the position of %s. It starts with the oldest event that the broker retains for it, "+
		"and skips only the events whose IDs are still in the inbox.", o.To, o.From)}
	if !from.Beginning.IsZero() {
		all = append(all, fmt.Sprintf("%s started with new events at %s. %s will handle all earlier events that the broker still retains.",
			o.From, from.Beginning.UTC().Format(time.RFC3339), o.To))
	}
	if r.cfg == nil || slices.ContainsFunc(topics, func(topic string) bool { return r.transportOf(topic) == "sqs" || r.transportOf(topic) == "rabbitmq" }) {
		all = append(all, fmt.Sprintf("On SQS and RabbitMQ, a new queue receives no earlier events. Create the queues of %s first, and stop %s only when it has handled "+
			"all earlier events. Then delete its queues.", o.To, o.From))
	}
	for _, topic := range topics {
		if r.transportOf(topic) == logTransport {
			all = append(all, fmt.Sprintf("The sql transport retains events for %s. When %s has caught up, run: seambus log remove --config %s --topic %s --group %[1]s --discard",
				o.From, o.To, r.config, topic))
		}
	}
	all = append(all, "Idempotency keys and the derived IDs of follow-up events depend on the group's name. If a handler receives an event again, "+
		"as in a retry, a redrive or a repair, other systems do not recognize what it did under the old name.")
	if from.Watches() {
		all = append(all, "The group of bus.Watch is named after its service. Watchers use the new name only if the service is renamed to match it.")
	}
	if from.InRouter() {
		all = append(all, fmt.Sprintf("In a standalone router, additional handlers of a topic use group names that are derived from %s. These are not renamed: "+
			"keep them with Inbox.MiddlewareAs.", o.From))
	}
	return all
}

// transportOf returns the kind of a topic's transport, or an empty string without --config.
func (r *rename) transportOf(topic string) string {
	if r.cfg == nil {
		return ""
	}
	return transportsOf(r.cfg)[r.cfg.Route(topic).Transport].Name
}

// renameReport is the output of `inbox rename`.
type renameReport struct {
	Group    string           `json:"group"`
	To       string           `json:"to"`
	DryRun   bool             `json:"dry_run"`
	Renamed  bool             `json:"renamed"`
	Rows     map[string]int64 `json:"rows"`
	Refusals []string         `json:"refusals"`
	Doubts   []string         `json:"doubts"`
	Notes    []string         `json:"notes"`
}

// print leaves the refusals to the command's error.
func (r *renameReport) print(out io.Writer) error {
	what := "would receive"
	if r.Renamed {
		what = "now have"
	}
	sayf(out, "these records of group %s %s the name %s:\n\n", printable(r.Group), what, r.To)
	var t table
	t.row("TABLE", "ROWS")
	for _, name := range slices.Sorted(maps.Keys(r.Rows)) {
		t.row(name, r.Rows[name])
	}
	err := t.print(out)
	sayf(out, "\n")
	for _, note := range r.Notes {
		sayf(out, "note: %s\n", printable(note))
	}
	for _, doubt := range r.Doubts {
		sayf(out, "doubt: %s\n", printable(doubt))
	}
	return err
}
