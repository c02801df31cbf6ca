package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/ops/contract"
	"github.com/seambus/seambus/internal/ops/publish"
	"github.com/seambus/seambus/transport"
)

type publishFlags struct {
	configFlags
	form     publish.Form
	headers  []string
	contract string
	record   bool
	outbox   string
}

func publishCommand(own ownDrivers) *cobra.Command {
	f := &publishFlags{configFlags: configFlags{own: own}}
	c := &cobra.Command{
		Use: "publish [FILE]", Short: "Send events from a file or standard input", Args: usage(cobra.MaximumNArgs(1)),
		Long: `Reads the payloads of events of one type: JSON objects, one after the other or in a list. Without FILE, or with -, it reads standard input.
The events get the form that the service gives them: its name as their source, the broker and the names of its file, and its encryption.
The command does not see what only the service's code sets, such as keys for encryption.

In --key, --id and --aggregate-version, a name in braces stands for that field of each payload: 'customer-{customer.id}'.

The command checks all events first. If one is bad, it names the line, sends nothing, and exits with 2. If the broker fails later, the
error says which events were published. With --record, all events are recorded or none, and the service's relay publishes them.`,
		Example: `  echo '{"orderId": 41}' | seambus publish --config shop.yaml --topic orders --type order.placed --key '{orderId}'` + "\n" +
			"  seambus publish --config shop.yaml --topic orders --type order.placed --contract contracts/orders.json --record orders.jsonl",
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringVar(&f.file, "config", "", "the service's configuration `FILE`")
	flags.Var(&f.set, "set", "set a key of the configuration, for example service=import")
	flags.StringVar(&f.form.Topic, "topic", "", "the topic; required")
	flags.StringVar(&f.form.Type, "type", "", "the type of the events; required")
	flags.StringVar(&f.form.Key, "key", "", "the partition key (default: that of the contract; otherwise none, and so no order)")
	flags.StringVar(&f.form.ID, "id", "", "the id; with one from the payload, consumers drop the copies of a second run (default: a new one)")
	flags.StringVar(&f.form.Version, "aggregate-version", "", "the version of the aggregate (default: none)")
	flags.StringVar(&f.form.SchemaVersion, "schema-version", "", "the version of the schema (default: that of the contract; otherwise none)")
	flags.StringArrayVar(&f.headers, "header", nil, "a header of each event, as `NAME=VALUE`; repeat the flag for several")
	flags.StringVar(&f.contract, "contract", "", "check the events against the contract in this `PATH`, a file or a directory")
	flags.BoolVar(&f.record, "record", false, "record the events in the outbox, in one transaction")
	flags.StringVar(&f.outbox, "outbox", "", "the outbox, if the file has several")
	return c
}

func (f *publishFlags) run(c *cobra.Command, args []string) error {
	if f.form.Topic == "" || f.form.Type == "" {
		return fmt.Errorf("%w: --topic and --type are required", errUsage)
	}
	cfg, err := f.load()
	if err != nil {
		return err
	}
	ctx, err := f.withHeaders(c.Context())
	if err := errors.Join(err, topicnames.Check("topic", f.form.Topic), f.chooseOutbox(cfg), f.readContract()); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	events, err := f.read(ctx, c.InOrStdin(), args)
	if err != nil {
		return nothingSent(err)
	}
	send, done := f.sendDirectly, "published"
	if f.record {
		send, done = f.sendThroughOutbox, "recorded"
	}
	if err := send(ctx, cfg, events); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.OutOrStdout(), "%s %s on topic %s\n", done, counted(events.Len(), "event"), f.form.Topic)
	return err
}

func nothingSent(err error) error { return fmt.Errorf("%w: nothing was sent:\n%w", errUsage, err) }

func (f *publishFlags) withHeaders(ctx context.Context) (context.Context, error) {
	all := make(map[string]string)
	for _, text := range f.headers {
		name, value, _ := strings.Cut(text, "=")
		if value == "" || all[name] != "" {
			return ctx, fmt.Errorf("--header %.80q has no value, or is repeated: write NAME=VALUE once for each name", name)
		}
		all[name], ctx = value, event.WithHeader(ctx, name, value)
	}
	return ctx, header.CheckOwn(all) // otherwise each line would get this error
}

// chooseOutbox takes the only outbox of the file, unless the flag names one.
func (f *publishFlags) chooseOutbox(cfg *config.Config) error {
	all := slices.Sorted(maps.Keys(cfg.Outboxes))
	switch {
	case f.outbox != "" && !f.record:
		return errors.New("--outbox needs --record")
	case f.outbox == "" && len(all) == 1:
		f.outbox = all[0]
	case !f.record, slices.Contains(all, f.outbox):
	case len(all) == 0:
		return fmt.Errorf("%s has no outbox: leave out --record, or name the producer's file", f.file)
	default:
		return fmt.Errorf("--outbox is %.60q: choose from %s", f.outbox, strings.Join(all, ", "))
	}
	return nil
}

func (f *publishFlags) readContract() error {
	if f.contract == "" {
		return nil
	}
	all, err := contract.ReadFiles(f.contract)
	if err != nil {
		return err
	}
	if all[f.form.Topic] == nil {
		return fmt.Errorf("%s has no contract of topic %.80q, only of %q", f.contract, f.form.Topic, slices.Sorted(maps.Keys(all)))
	}
	return f.form.Follow(all[f.form.Topic])
}

// read returns when ctx ends, because a read from a terminal cannot be interrupted.
func (f *publishFlags) read(ctx context.Context, in io.Reader, args []string) (*publish.Events, error) {
	if len(args) > 0 && args[0] != "-" {
		file, err := os.Open(args[0])
		if err != nil {
			return nil, err
		}
		defer file.Close() //nolint:errcheck // it was only read
		in = file
	}
	var events *publish.Events
	ended := make(chan error, 1)
	go func() {
		var err error
		events, err = publish.Read(in, &f.form)
		ended <- err
	}()
	select {
	case err := <-ended:
		return events, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sendDirectly opens only the topic's transport, so it works without access to the service's other parts.
func (f *publishFlags) sendDirectly(ctx context.Context, cfg *config.Config, events *publish.Events) (err error) {
	route := cfg.Route(f.form.Topic)
	if route.From != "" {
		return nothingSent(errors.New("the topic is moving to another broker, and only an outbox sends to both: add --record"))
	}
	one := *cfg
	one.Transport = transportsOf(cfg)[route.Transport]
	subs := slices.DeleteFunc(subscriptionsIn(cfg), func(s transport.Subscription) bool { return s.Topic != f.form.Topic }) // they name the queue on SQS
	t, closeIt, err := openTransport(ctx, f.file, &one, transport.Needs{Publishes: []string{f.form.Topic}, Subscriptions: subs}, true)
	if err != nil {
		return fmt.Errorf("nothing was sent: %w", err)
	}
	defer func() { err = errors.Join(err, closeIt()) }()
	if caps := t.Capabilities(); !caps.Durable {
		return nothingSent(fmt.Errorf("the transport %s delivers within one process only: add --record", caps.Name))
	}
	if err := f.check(ctx, cfg, t, events); err != nil {
		return err
	}
	return events.Publish(ctx, t, f.busOptions(cfg)...)
}

func (f *publishFlags) sendThroughOutbox(ctx context.Context, cfg *config.Config, events *publish.Events) (err error) {
	for topic := range cfg.Encryption { // an outbox refuses keys for a topic that its program does not declare
		topicnames.Add(topic)
	}
	for _, name := range databasesWithTables(cfg) { // Open would create their files
		at, err := (&connection{config: f.file}).configured(cfg, name)
		if err := cmp.Or(err, at.exists()); err != nil {
			return fmt.Errorf("nothing was sent: %w", err)
		}
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		return fmt.Errorf("nothing was sent: %w", err)
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	box := stack.Outbox(f.outbox)
	if err := f.check(ctx, cfg, broker.Of(box.Transport()).For(f.form.Topic), events); err != nil {
		return err
	}
	return events.Record(ctx, box)
}

func (f *publishFlags) check(ctx context.Context, cfg *config.Config, t transport.Transport, events *publish.Events) error {
	if err := events.Check(ctx, t, f.busOptions(cfg)...); err != nil {
		return nothingSent(err)
	}
	return nil
}

// busOptions give an event the source and the encryption that the service's outbox gives it.
func (f *publishFlags) busOptions(cfg *config.Config) []bus.Option {
	opts := []bus.Option{bus.WithSource(cmp.Or(cfg.Outboxes[f.outbox].Source, cfg.Service, f.form.Topic))}
	if e, encrypted := cfg.Encryption[f.form.Topic]; encrypted {
		opts = append(opts, bus.WithEncryption(f.form.Topic, event.KeyFiles(e.Keys)))
	}
	return opts
}
