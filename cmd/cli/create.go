package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/transport"
)

const repairNote = "warn   topic %s was in use before, so %s may have lost events. Run `seambus verify --repair` with the config files of all " +
	"services before later events are handled ahead of the lost ones: see docs/operations/restore.md#the-broker-has-lost-its-data\n"

const switchNote = "warn   topic %s: the existing queue of %s was not receiving it from SNS. This is expected during a switch to SNS, while the " +
	"producers' outboxes retain the events (docs/operations/groups.md#add-a-second-group-on-sqs). If the queue was subscribed before, or a producer " +
	"has used SNS without that wait, run `seambus verify --repair` with the config files of all services: see " +
	"docs/operations/restore.md#the-broker-has-lost-its-data\n"

const doubtNote = "warn   %s: cannot tell whether these resources are new; if they were deleted, run `seambus verify`: %s\n"

type createFlags struct {
	files   fileList
	set     config.Set
	own     ownDrivers
	timeout time.Duration
	dryRun  bool
	asJSON  bool
}

func createCommand(own ownDrivers) *cobra.Command {
	f := &createFlags{own: own}
	c := &cobra.Command{
		Use: "create", Short: "Create missing topics, queues and subscriptions on the broker", Args: usage(cobra.NoArgs),
		Long: `Creates the broker resources that the config files refer to, and prints what it did. Run it with credentials that may create resources, so
that the services need neither that permission nor the create setting. It consumes no events, moves no group's position, and is idempotent.

The command knows only what the config files list: subscriptions, their dead-letter topics, the entries under topics, required_topics on
Kafka, and queues and fanout_topics on SQS. On Kafka and NATS, new topics use the settings under create, or the defaults; see the example
with --set. With alter: true on SQS, it also corrects existing queues and subscriptions.

With SNS, a queue receives only events that are published after it is subscribed. Run the command with the config files of all consumers
before any relay publishes.

Recreating a deleted topic, queue, binding or subscription does not restore its events. The command warns if it creates a resource that one
of the inboxes or outboxes has used before on that transport. In that case, run seambus verify --repair.

With --dry-run, it only prints what it would create or change, using the broker's own setting names. A resource that several config files
need is listed once for each.

Exit codes: 0 all resources exist or the dry run is complete, 1 a resource could not be created or read, 2 a config file is invalid.`,
		Example: "  seambus create --config shop.yaml --config billing.yaml\n  seambus create --config billing.yaml --set transport.kafka.create.partitions=12\n" +
			"  seambus create --config billing.yaml --dry-run --json",
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c.Context(), c.OutOrStdout(), c.ErrOrStderr()) },
	}
	c.Flags().Var(&f.files, "config", "a service's config `FILE`; may be repeated")
	c.Flags().Var(&f.set, "set", "override a setting in each config file, for example transport.nats.create.replicas=3")
	c.Flags().DurationVar(&f.timeout, "timeout", 2*time.Minute, "timeout per config file")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "print what would be created, without creating it")
	c.Flags().BoolVar(&f.asJSON, "json", false, "with --dry-run: print JSON")
	return c
}

func (f *createFlags) run(ctx context.Context, out, errOut io.Writer) error {
	if f.asJSON && !f.dryRun {
		return fmt.Errorf("%w: --json requires --dry-run", errUsage)
	}
	if len(f.files) == 0 {
		return fmt.Errorf("%w: --config FILE is required", errUsage)
	}
	if f.timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v, want more than zero", errUsage, f.timeout)
	}
	configs := make([]*config.Config, len(f.files))
	for i, file := range f.files { // all files first, because wrong usage must change nothing
		var err error
		if configs[i], err = (&configFlags{file: file, set: f.set, own: f.own}).load(); err != nil {
			return err
		}
	}
	if f.dryRun {
		return f.plan(ctx, out, errOut, configs)
	}
	before := f.losses(ctx)
	var errs []error
	var changes []string
	named := false
	for i, cfg := range configs {
		found, err := f.create(ctx, out, f.files[i], cfg)
		errs = append(errs, err)
		named = named || err != nil || len(found.Seen)+len(found.Changed) > 0
		changes = append(changes, changedTransports(cfg, &found)...)
	}
	if len(changes) > 0 {
		f.warnOfLosses(ctx, out, before, changes)
	}
	if !named { // a producer's file need not name a topic, because those of its consumers do
		sayf(out, "warn   no config file lists a topic, so nothing was created: list the subscriptions, or add the consumers' config files\n")
	}
	return errors.Join(errs...)
}

// planned is an element of the output of a dry run.
type planned struct {
	Config    string `json:"config"`
	Transport string `json:"transport"`
	transport.Resource
}

// plan prints what the command would create. After an error it prints no JSON, because a tool could take
// the list for complete.
func (f *createFlags) plan(ctx context.Context, out, errOut io.Writer, configs []*config.Config) (failed error) {
	all := []planned{}
	for i, cfg := range configs {
		within, cancel := context.WithTimeout(ctx, f.timeout)
		found, warnings, err := private.Of((*config.Stack)(nil)).Plan(within, cfg)
		cancel()
		failed = errors.Join(failed, err)
		for _, w := range warnings {
			sayf(errOut, "warn   %s\n", w)
		}
		for _, name := range slices.Sorted(maps.Keys(found)) {
			for _, r := range found[name] {
				all = append(all, planned{withoutLogins(f.files[i], f.files), name, r})
			}
		}
	}
	switch {
	case f.asJSON && failed != nil:
		return failed
	case f.asJSON:
		return printJSON(out, all)
	}
	for _, p := range all {
		p.print(out)
	}
	end := counted(len(all), "change") + " planned"
	if failed != nil {
		end += ", incomplete"
	}
	_, err := fmt.Fprintf(out, "%s; nothing was changed\n", end)
	return errors.Join(failed, err)
}

func (p *planned) print(out io.Writer) {
	verb := "create"
	if p.Exists {
		verb = "change"
	}
	sayf(out, "would %s %s %s on %s, for %s\n", verb, p.Kind, printable(p.Name), p.Transport, p.Config)
	for _, name := range slices.Sorted(maps.Keys(p.Settings)) {
		value, _ := json.Marshal(p.Settings[name]) //nolint:errchkjson // transport.Resource requires values that can be encoded
		sayf(out, "    %s: %s\n", name, value)
	}
}

// create creates what one file names, and prints the result.
func (f *createFlags) create(ctx context.Context, out io.Writer, file string, cfg *config.Config) (config.Findings, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	found, failed := config.Create(ctx, cfg)
	for _, s := range found.Changed {
		sayf(out, "done   %s: %s\n", s.Key, s.Text)
	}
	for _, s := range found.MaybeChanged {
		sayf(out, "maybe  %s: %s\n", s.Key, s.Text)
	}
	for _, s := range found.Seen {
		sayf(out, "ok     %s: %s\n", s.Key, s.Text)
	}
	for _, w := range found.Warnings {
		sayf(out, "warn   %s\n", w)
	}
	end := counted(len(found.Changed), "change")
	switch {
	case len(found.MaybeChanged) == 0:
	case len(found.Changed) == 0:
		end = "changes unknown"
	default:
		end += ", others unknown"
	}
	if failed != nil {
		end += ", incomplete"
	}
	_, err := fmt.Fprintf(out, "%s: %s\n", file, end)
	return found, errors.Join(failed, err)
}

// losses asks the brokers for the parts that they lack, although a service has used them.
func (f *createFlags) losses(ctx context.Context) []system.Finding {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	return system.Losses(ctx, systemFiles{files: f.files, set: f.set, own: f.own}.sources())
}

// changedTransports returns the names of the transports on which something may have been created.
func changedTransports(cfg *config.Config, found *config.Findings) (names []string) {
	for _, change := range slices.Concat(found.Changed, found.MaybeChanged) {
		name, listed := strings.CutPrefix(change.Key, "transports.")
		if !listed {
			name = cfg.Route("").Transport
		}
		names = append(names, name)
	}
	return names
}

// warnOfLosses names the lost parts that the command has created again. before has the losses from before the
// changes. A part that is still missing is one that no file names, such as the queue of an old group.
func (f *createFlags) warnOfLosses(ctx context.Context, out io.Writer, before []system.Finding, changed []string) {
	after := sync.OnceValue(func() []system.Finding { return f.losses(ctx) })
	lost, unsubscribed := make(map[string][]string), make(map[string][]string) // groups by topic
	doubts := make([]string, len(f.files))
	for _, loss := range before {
		remains := func(now system.Finding) bool {
			return now.Level == loss.Level && now.Subscription == loss.Subscription && now.Transport == loss.Transport && slices.Equal(now.Services, loss.Services)
		}
		switch {
		case loss.Level == system.Unknown && (loss.Transport == "" || slices.Contains(changed, loss.Transport)):
			doubts[loss.Services[0]] = loss.Text
		case loss.Level != system.Unknown && !slices.ContainsFunc(after(), remains):
			groups := lost
			if loss.Unsubscribed {
				groups = unsubscribed
			}
			groups[loss.Topic] = append(groups[loss.Topic], cmp.Or(loss.Group, "its groups"))
		}
	}
	for i, why := range doubts {
		if why != "" {
			sayf(out, doubtNote, f.files[i], why)
		}
	}
	warnPerTopic(out, repairNote, lost)
	warnPerTopic(out, switchNote, unsubscribed)
}

// warnPerTopic prints note with each topic and its groups.
func warnPerTopic(out io.Writer, note string, groups map[string][]string) {
	for _, topic := range slices.Sorted(maps.Keys(groups)) {
		slices.Sort(groups[topic])
		sayf(out, note, printable(topic), printable(strings.Join(slices.Compact(groups[topic]), " and ")))
	}
}
