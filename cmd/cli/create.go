package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
)

// repairNote covers both causes of a change, because a broker does not tell a first installation from a loss.
const repairNote = "If this is not the first installation, groups may have lost events. Run `seambus verify --repair` with the files of all " +
	"services, before later events overtake the lost ones: see docs/operations/restore.md#the-broker-has-lost-its-data"

type createFlags struct {
	files   fileList
	set     config.Set
	own     ownDrivers
	timeout time.Duration
}

func createCommand(own ownDrivers) *cobra.Command {
	f := &createFlags{own: own}
	c := &cobra.Command{
		Use: "create", Short: "Create the missing topics, queues and subscriptions of configurations", Args: usage(cobra.NoArgs),
		Long: `Creates on each broker what the files name and the broker lacks, and prints what it has done. The files need no key create, so the
services can run without the right to create. Run the command with credentials that have this right. It receives no event and moves no
group's position, and a second run changes nothing.

The command knows only what the files name: subscriptions, their topics for dead letters, the keys of topics, required_topics on Kafka, and
queues and fanout_topics on SQS. On Kafka and NATS, new topics get the settings under create, or the defaults; see the example with --set.
With alter: true on SQS, the command also corrects existing queues and subscriptions.

Behind SNS, a queue gets only the events that are published after its subscription. So run the command before any relay publishes, and
name the files of all consumers.

The command does not bring back the events of a deleted topic, queue, binding or subscription. Run seambus verify --repair next.

The exit code is 0 if everything exists now, 1 if something could not be created, and 2 if a file is invalid.`,
		Example: "  seambus create --config shop.yaml --config billing.yaml\n  seambus create --config billing.yaml --set transport.kafka.create.partitions=12",
		RunE:    func(c *cobra.Command, _ []string) error { return f.run(c.Context(), c.OutOrStdout()) },
	}
	c.Flags().Var(&f.files, "config", "a service's configuration `FILE`; repeat the flag for each service")
	c.Flags().Var(&f.set, "set", "set a key in each configuration, for example transport.nats.create.replicas=3")
	c.Flags().DurationVar(&f.timeout, "timeout", 2*time.Minute, "time limit for each file")
	return c
}

func (f *createFlags) run(ctx context.Context, out io.Writer) error {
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
	var errs []error
	named, changed := false, false
	for i, cfg := range configs {
		found, err := f.create(ctx, out, f.files[i], cfg)
		errs = append(errs, err)
		named = named || err != nil || len(found.Seen)+len(found.Changed) > 0
		changed = changed || len(found.Changed)+len(found.MaybeChanged) > 0
	}
	if changed {
		sayf(out, "%s\n", repairNote)
	}
	if !named { // a producer's file need not name a topic, because those of its consumers do
		sayf(out, "warn   no topic is named, so nothing was created: list the subscriptions, or add the files of the consumers\n")
	}
	return errors.Join(errs...)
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
		end += ", not complete"
	}
	_, err := fmt.Fprintf(out, "%s: %s\n", file, end)
	return found, errors.Join(failed, err)
}
