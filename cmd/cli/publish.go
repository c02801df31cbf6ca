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
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/ops/contract"
	"github.com/seambus/seambus/internal/ops/publish"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

const allowUnknownTopic = "allow-unknown-topic"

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
		Use: "publish [FILE]", Short: "Publish events from a file or standard input", Args: usage(cobra.MaximumNArgs(1)),
		Long: `Publishes events of one type. The input contains their payloads, as a sequence of JSON objects or as a JSON array. Without FILE,
or with -, the command reads standard input. It takes the source, broker, topic names and encryption from the service's config file,
but cannot see options that are set only in the service's code, such as encryption keys.

Events need their partition key to preserve ordering, so pass --key, a --contract that specifies the key, or --no-key if the event type
has none. In --key, --id and --aggregate-version, a name in braces is replaced by that field of each payload: 'customer-{customer.id}'.

All events are validated before the first is sent. If any is invalid, the command reports its line, sends nothing and exits with code 2.
If the topic is unknown but resembles a known one, it sends nothing and exits with code 4. If the broker fails later, the error says which
events were published. With --record, all events are recorded in one transaction, and the service's relay publishes them.

The input is limited to 1 GiB, and one event to 64 MiB. Inputs above 4 MiB are buffered in a temporary file in TMPDIR.`,
		Example: `  echo '{"orderId": 41}' | seambus publish --config shop.yaml --topic orders --type order.placed --key '{orderId}'` + "\n" +
			"  seambus publish --config shop.yaml --topic orders --type order.placed --contract contracts/orders.json --record orders.jsonl",
		RunE: f.run,
	}
	flags := c.Flags()
	flags.StringVar(&f.file, "config", "", "the service's config `FILE`")
	flags.Var(&f.set, "set", "override a setting, for example service=import")
	flags.StringVar(&f.form.Topic, "topic", "", "topic to publish to; required")
	flags.Bool(allowUnknownTopic, false, "publish even if the topic is unknown and resembles a known one")
	flags.StringVar(&f.form.Type, "type", "", "event type; required")
	flags.StringVar(&f.form.Key, "key", "", "partition key; required unless --contract specifies it or --no-key is set")
	flags.BoolVar(&f.form.NoKey, "no-key", false, "publish without a partition key, and so without ordering")
	flags.StringVar(&f.form.ID, "id", "", "event ID; derive it from the payload so that consumers deduplicate a second run (default: generated)")
	flags.StringVar(&f.form.Version, "aggregate-version", "", "aggregate version (default: none)")
	flags.StringVar(&f.form.SchemaVersion, "schema-version", "", "schema version (default: from the contract, otherwise none)")
	flags.StringArrayVar(&f.headers, "header", nil, "header to add to each event, as `NAME=VALUE`; may be repeated")
	flags.StringVar(&f.contract, "contract", "", "validate the events against the contract at `PATH`, a file or directory")
	flags.BoolVar(&f.record, "record", false, "record the events in the outbox, in one transaction, instead of publishing them directly")
	flags.StringVar(&f.outbox, "outbox", "", "with --record: the outbox to use, if the config file defines several")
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
	if r := cfg.SchemaRegistry; r != nil && slices.Contains(r.Topics, f.form.Topic) {
		return nothingSent(fmt.Errorf("topic %s contains Avro (see schema_registry.topics), but this command sends JSON: publish the events from a program", f.form.Topic))
	}
	ctx, err := f.withHeaders(c.Context())
	if err := errors.Join(err, topicnames.Check("topic", f.form.Topic), f.chooseOutbox(cfg), cmp.Or(f.readContract(), f.form.CheckKey())); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	events, err := f.read(ctx, c.InOrStdin(), args)
	if err != nil {
		return nothingSent(err)
	}
	defer events.Close() //nolint:errcheck // the temporary file is no longer needed
	done := "published"
	if f.record {
		done, err = "recorded", f.sendThroughOutbox(ctx, cfg, events)
	} else {
		err = f.sendDirectly(ctx, c, cfg, events)
	}
	if err != nil {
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
			return ctx, fmt.Errorf("--header %.80q has no value or is repeated: write NAME=VALUE once for each name", name)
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
		return errors.New("--outbox requires --record")
	case f.outbox == "" && len(all) == 1:
		f.outbox = all[0]
	case !f.record, slices.Contains(all, f.outbox):
	case len(all) == 0:
		return fmt.Errorf("%s defines no outbox: omit --record, or pass the producer's config file", f.file)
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
		return fmt.Errorf("%s contains no contract for topic %.80q, only for %q", f.contract, f.form.Topic, slices.Sorted(maps.Keys(all)))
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

// sendDirectly needs only the topic's transport, so it works without access to the service's databases.
func (f *publishFlags) sendDirectly(ctx context.Context, c *cobra.Command, cfg *config.Config, events *publish.Events) (err error) {
	route := cfg.Route(f.form.Topic)
	if route.From != "" {
		return nothingSent(errors.New("the topic is moving to another broker, and only an outbox publishes to both: add --record"))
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
		return nothingSent(fmt.Errorf("the %s transport delivers only within one process: add --record", caps.Name))
	}
	if err := f.check(ctx, cfg, t, events); err != nil {
		return err
	}
	var databases services
	defer func() { err = errors.Join(err, databases.close()) }()
	opts := f.busOptions(cfg)
	if store, err := databases.openPayloads(ctx, cfg); err != nil {
		return nothingSent(err)
	} else if store.Bucket != nil {
		opts = append(opts, bus.WithPayloadStore(store))
	}
	var auditErr error
	return events.Publish(ctx, t, func(ids []string) {
		if auditErr != nil {
			return
		}
		if auditErr = f.audit(ctx, &databases, cfg, ids); auditErr != nil {
			warnOnce(c, "`seambus verify` may report these events as orphans, because their IDs could not be written to the outbox's audit log: "+auditErr.Error())
		}
	}, opts...)
}

// audit notes the IDs of directly published events in the service's outboxes, where verify looks for them.
func (f *publishFlags) audit(ctx context.Context, databases *services, cfg *config.Config, ids []string) error {
	stores, err := (&connection{config: f.file}).stores(cfg)
	if err != nil {
		return err
	}
	for i := range stores {
		at := &stores[i]
		if at.set != dialect.SetOutbox {
			continue
		}
		db, err := databases.open(at.place)
		if err == nil {
			err = at.reach(ctx, db)
		}
		if err != nil {
			return err
		}
		tables, err := outboxstore.Open(ctx, db, at.prefix, outboxstore.Patience)
		if err != nil {
			return err
		}
		if err := tables.Audit.NotePublished(ctx, f.form.Topic, f.source(cfg), ids); err != nil {
			return err
		}
	}
	return nil
}

func (f *publishFlags) source(cfg *config.Config) string {
	return cmp.Or(cfg.Outboxes[f.outbox].Source, cfg.Service, f.form.Topic)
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
	opts := f.busOptions(cfg)
	if cfg.Payloads != nil {
		opts = append(opts, bus.WithPayloadStore(payload.Store{Bucket: discardingBucket{}}))
	}
	if err := events.Check(ctx, t, opts...); err != nil {
		return nothingSent(err)
	}
	return nil
}

// busOptions give an event the source and the encryption that the service's outbox gives it.
func (f *publishFlags) busOptions(cfg *config.Config) []bus.Option {
	opts := []bus.Option{bus.WithSource(f.source(cfg))}
	if e, encrypted := cfg.Encryption[f.form.Topic]; encrypted {
		opts = append(opts, bus.WithEncryption(f.form.Topic, event.KeyFiles(e.Keys)))
	}
	return opts
}
