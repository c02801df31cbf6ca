package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/db/dialect"
)

var (
	errKept         = errors.New("not everything is erased")
	errEraseUnknown = errors.New("it is unknown whether everything is erased")
)

type eraseFlags struct {
	own   ownDrivers
	files []string
	order erase.Order
	json  bool
}

func eraseCommand(own ownDrivers) *cobra.Command {
	f := &eraseFlags{own: own}
	c := &cobra.Command{
		Use: "erase", Short: "Erase the content of events in all tables of Seambus", Args: usage(cobra.NoArgs),
		Long: `Removes payloads, headers, error texts and saga states permanently. Ids, keys, types and times stay. Name the configurations of the producers
and of the consumers; they may be running. Events that are not handled yet are only listed, unless you add --unhandled. You can repeat the command.
Groups skip an erased event, even after a replay, a backfill or a repair. For a group that you add later, repeat the command.

Unhandled are unpublished, waiting and missing events, dead letters, unfinished saga instances, events that a group may still get from the
broker, and messages that a plain Watermill router has not yet published. With --unhandled they count as discarded. An event that becomes
unhandled while the command runs is reported as kept, although it may already be erased in some tables.

The command changes only the tables of Seambus. It does not reach copies on Kafka or other external brokers, in backups or in logs, nor old
versions of rows in the database's files, data in another event's error text, or the reasons given for commands about many events.
If events that were published without an outbox still wait on SQS, repeat the command when the groups have caught up.

Exit codes: 0 erased, 4 nothing was found, 5 something is kept, 7 something could not be checked.`,
		Example: `  seambus erase --key customer-41 --config shop.yaml --config billing.yaml --dry-run
  seambus erase --key customer-41 --config shop.yaml --config billing.yaml --by ada --why "request 2291"`,
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringArrayVar(&f.files, "config", nil, "configuration `FILE` of a service; repeat it for each producer and consumer"+envHelp)
	flags.StringArrayVar(&f.order.Keys, "key", nil, "all events of this partition key, and the saga instances with this id; may be repeated")
	flags.StringArrayVar(&f.order.IDs, "id", nil, "the event with this id; may be repeated")
	flags.StringArrayVar(&f.order.Topics, "topic", nil, "only events of this topic and their dead letters, and no saga instances; may be repeated")
	flags.BoolVar(&f.order.Unhandled, "unhandled", false, "also erase unhandled events and unfinished sagas; their work then never happens")
	flags.BoolVar(&f.order.DryRun, "dry-run", false, "list the events and change nothing")
	flags.StringVar(&f.order.By, "by", "", "who you are, for the audit")
	flags.StringVar(&f.order.Why, "why", "", "the reason, for the audit; without personal data")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	return c
}

func (f *eraseFlags) run(c *cobra.Command, _ []string) (err error) {
	if err := f.check(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	all := &services{own: f.own}
	defer func() { err = errors.Join(err, all.close()) }()
	searched := make([]erase.Service, len(f.files))
	for i, file := range f.files {
		if searched[i], err = openToErase(c, all, file); err != nil {
			return err
		}
	}
	f.order.Retired = all.retired(nil)
	r, err := erase.Events(c.Context(), searched, f.order)
	switch {
	case err != nil:
	case f.json:
		err = printJSON(c.OutOrStdout(), r)
	default:
		err = f.print(c.OutOrStdout(), r)
	}
	if err != nil {
		return err
	}
	return f.verdict(r)
}

func (f *eraseFlags) check() error {
	var errs []error
	if len(f.files) == 0 {
		errs = append(errs, errors.New("--config FILE is required, for each producer and consumer"))
	}
	if len(f.order.Keys)+len(f.order.IDs) == 0 {
		errs = append(errs, errors.New("--key or --id is required"))
	}
	if slices.Contains(slices.Concat(f.order.Keys, f.order.IDs, f.order.Topics), "") {
		errs = append(errs, errors.New("--key, --id or --topic is empty: give a value"))
	}
	if !f.order.DryRun && !dialect.Signed(f.order.By, f.order.Why) {
		errs = append(errs, errAudit)
	}
	return errors.Join(errs...)
}

// openToErase adds a service to all. A broker that is down is not an error, because the tables can
// still be erased.
func openToErase(c *cobra.Command, all *services, file string) (to erase.Service, _ error) {
	s, err := all.load(c, file)
	if err != nil {
		return to, err
	}
	if err = filesExist(s.stores); err == nil {
		err = all.add(s, s.name, s.stores)
	}
	if err != nil {
		return to, err
	}
	from := &all.fleet[len(all.fleet)-1]
	to = erase.Service{Name: from.Name, Subscriptions: from.Declared, Inbox: from.InboxDB(), Transport: connectBroker(c.Context(), from.Broker)}
	for _, box := range from.Outboxes {
		to.Outboxes = append(to.Outboxes, erase.Tables{DB: box.At.DB, Prefix: box.At.Prefix})
	}
	if from.Log != nil {
		to.Logs = []erase.Tables{{DB: from.Log.DB, Prefix: from.Log.Prefix}}
	}
	return to, nil
}

func (f *eraseFlags) print(out io.Writer, r *erase.Report) error {
	var t table
	counts := make(map[erase.Result]int)
	for i := range r.Items {
		it := &r.Items[i]
		if counts[it.Result]++; i == 0 {
			t.row("RESULT", "TOPIC", "ID", "KEY", "TYPE", "FOUND IN")
		}
		var places []string
		for _, p := range it.Places {
			text := p.Service + " " + p.Name + ": " + p.State
			if p.Unhandled {
				text += " (unhandled)"
			}
			places = append(places, text)
		}
		t.row(it.Result, cmp.Or(it.Topic, "-"), it.ID, cmp.Or(it.Key, "-"), cmp.Or(it.Type, "-"), strings.Join(places, ", "))
	}
	if f.order.DryRun {
		t.row(fmt.Sprintf("Dry run: %d to erase, %d to keep. Nothing was changed.", counts[erase.WouldErase], counts[erase.Kept]))
	} else {
		t.row(fmt.Sprintf("%d erased, %d kept.", counts[erase.Erased], counts[erase.Kept]))
	}
	for _, text := range r.Brokers {
		t.row("On " + text + ".")
	}
	for _, text := range r.Doubts {
		t.row("Unknown: " + text + ".")
	}
	return t.print(out)
}

func (f *eraseFlags) verdict(r *erase.Report) error {
	switch kept := slices.ContainsFunc(r.Items, func(it erase.Item) bool { return it.Result == erase.Kept }); {
	case kept && !f.order.Unhandled:
		return fmt.Errorf("%w: repeat the command when the events are handled, or add --unhandled to give them up; "+
			"if a group will not run again, list it under retired in its configuration", errKept)
	case kept:
		return errKept
	case len(r.Doubts) > 0:
		return errEraseUnknown
	case len(r.Items) == 0:
		return fmt.Errorf("key or id: %w: these services have no record of it; what their brokers have is unknown", errUnknownEvent)
	}
	return nil
}
