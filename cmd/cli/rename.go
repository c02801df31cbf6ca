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
	"github.com/seambus/seambus/internal/flow/newgroup"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

var (
	errNotRenamed    = errors.New("the group cannot be renamed")
	errRenameUnknown = errors.New("the group may still be running, so nothing was changed")
)

// brokerTimeout limits the questions to the broker, and each change on it.
const brokerTimeout = time.Minute

type renameFlags struct {
	*connection
	own                   ownDrivers
	order                 inboxstore.Rename
	dryRun, force, asJSON bool
}

func renameCommand(from *connection, own ownDrivers) *cobra.Command {
	f := &renameFlags{connection: from, own: own}
	c := &cobra.Command{
		Use: "rename", Short: "Rename a stopped group, so that it does not reprocess events", Args: usage(cobra.NoArgs),
		Long: `Moves a stopped group's records to a new name in one transaction: its event IDs, dead letters, waiting events, pauses and audit entries.
On Kafka, NATS and sql, it first copies the group's position on the broker, so that the new name continues where the old one stopped.
Run with --dry-run first, which also lists the remaining manual steps. If the command is interrupted, rerun it.

The command refuses if either name is running or is a saga, if the new name already has records, and during a backfill, repair or broker
migration. If the position cannot be copied, it refuses a group that would then handle events that it skipped with begin_with: new.
Without --config, it cannot copy the position, ask the broker for the group's members or detect a broker migration.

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
	flags.BoolVar(&f.force, "force", false, "rename even if it is unknown whether the group is running, or if the broker fails to copy its position; overrides no other refusal")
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
	cfg       *config.Config          // nil without --config
	broker    map[string]memberCount  // by topic
	positions map[string]positionPlan // by topic
	report    *renameReport           // nil until the group is found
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
	t, closeIt := r.askBroker(ctx, from.Topics)
	defer func() { _ = closeIt() }() // the broker has confirmed each change
	if err := r.judge(from, to); err != nil || r.dryRun {
		return err
	}
	// The broker is changed first. After a crash in between, the old name still has its position
	// and its records, so it can run again, or the command can.
	r.copyPositions(ctx, t)
	// A copy may have failed, or a process may have started, so the transaction judges again.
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

// askBroker sets r.broker and r.positions. It returns the transport, if it could be opened.
func (r *rename) askBroker(ctx context.Context, of map[string]inboxstore.Presence) (_ broker.Transport, closeIt func() error) {
	nothingToClose := func() error { return nil }
	if r.cfg == nil || len(of) == 0 {
		return broker.Transport{}, nothingToClose
	}
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	t, closeIt, err := openToRead(ctx, r.config, r.own)
	if errors.Is(err, errInProcess) {
		return broker.Transport{}, nothingToClose
	}
	r.broker, r.positions = make(map[string]memberCount), make(map[string]positionPlan)
	topics := slices.Sorted(maps.Keys(of))
	if err != nil {
		for _, topic := range topics {
			r.broker[topic] = memberCount{err: err}
			if newgroup.KeepsLog(r.transportOf(topic)) {
				r.positions[topic] = positionPlan{err: err}
			}
		}
		return broker.Transport{}, nothingToClose
	}
	counts := together.Each(topics, func(topic string) memberCount { return countMembers(ctx, t, topic, r.order.From, of[topic]) })
	plans := together.Each(topics, func(topic string) positionPlan { return planPosition(ctx, broker.Of(t), topic, r.order) })
	for i, topic := range topics {
		r.broker[topic], r.positions[topic] = counts[i], plans[i]
	}
	return broker.Of(t), closeIt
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
	case r.force:
		return nil
	case len(doubts) > 0:
		return fmt.Errorf("%w: make sure that it is stopped, then add --force", errRenameUnknown)
	}
	return r.positionFailure(topics)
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
	return append(all, r.positionRefusals(from, topics)...)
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

// notes returns what happens on the broker, and what the rename leaves to the operator.
func (r *rename) notes(from *inboxstore.GroupRecords, topics []string) []string {
	o := r.order
	all := r.positionNotes(from, topics)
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
