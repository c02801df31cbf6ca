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
	errKept         = errors.New("some data was not erased")
	errEraseUnknown = errors.New("could not verify that all data was erased")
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
		Use: "erase", Short: "Permanently erase event content from all Seambus tables", Args: usage(cobra.NoArgs),
		Long: `Permanently removes payloads, headers, error messages and saga state. IDs, keys, types and timestamps remain. Pass the config files of all
producers and consumers, which can keep running. The command is safe to rerun. Groups skip an erased event even after a replay, backfill or
repair, but if you add a group later, rerun the command for it.

Unhandled data is only listed unless you add --unhandled, which discards it. It includes unpublished, waiting and missing events, dead
letters, unfinished saga instances, events that a group may still receive from the broker, and messages that a standalone Watermill router has
not yet published. An event that becomes unhandled while the command runs is reported as kept, although some tables may already be erased.

Only the Seambus tables and payload stores are changed. The command does not erase copies on external brokers, in backups or logs, or in old row
versions in the database's files. It also misses data quoted in another event's error message, and the reasons entered for bulk operations.
If events that were published without an outbox are still waiting on SQS, rerun the command after the groups have caught up.

Exit codes: 0 erased, 4 nothing found, 5 some data was kept, 7 something could not be checked.`,
		Example: `  seambus erase --key customer-41 --config shop.yaml --config billing.yaml --dry-run
  seambus erase --key customer-41 --config shop.yaml --config billing.yaml --by ada --why "request 2291"`,
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringArrayVar(&f.files, "config", nil, "config `FILE` of a service; repeat for each producer and consumer"+envHelp)
	flags.StringArrayVar(&f.order.Keys, "key", nil, "erase all events with this partition key, and the saga instances with this ID; may be repeated")
	flags.StringArrayVar(&f.order.IDs, "id", nil, "erase the event with this ID; may be repeated")
	flags.StringArrayVar(&f.order.Topics, "topic", nil, "only events of this topic and their dead letters, and no saga instances; may be repeated")
	flags.BoolVar(&f.order.Unhandled, "unhandled", false, "also erase unhandled events and unfinished sagas, which are then never processed")
	flags.BoolVar(&f.order.DryRun, "dry-run", false, "list the events without erasing them")
	flags.StringVar(&f.order.By, "by", "", "your name, for the audit log")
	flags.StringVar(&f.order.Why, "why", "", "reason, for the audit log; do not include personal data")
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
		errs = append(errs, errors.New("--config FILE is required for each producer and consumer"))
	}
	if len(f.order.Keys)+len(f.order.IDs) == 0 {
		errs = append(errs, errors.New("--key or --id is required"))
	}
	if slices.Contains(slices.Concat(f.order.Keys, f.order.IDs, f.order.Topics), "") {
		errs = append(errs, errors.New("--key, --id or --topic is empty: specify a value"))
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
	store, err := all.openPayloads(c.Context(), s.config)
	if to.Payloads = store.Bucket; err != nil { // the report lists it as unknown
		to.Payloads = unreachableBucket{err: err}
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
		return fmt.Errorf("%w: rerun the command after the events are handled, or add --unhandled to discard them; "+
			"if a group will not run again, list it under retired in its config file", errKept)
	case kept:
		return errKept
	case len(r.Doubts) > 0:
		return errEraseUnknown
	case len(r.Items) == 0:
		return fmt.Errorf("%w key or ID: these services have no record of it; copies on their brokers were not checked", errUnknownEvent)
	}
	return nil
}
