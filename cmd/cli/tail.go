package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/spf13/cobra"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/ops/tail"
	"github.com/seambus/seambus/outbox"
)

type tailFlags struct {
	own              ownDrivers
	file             string
	topic, kind, key string
	payload, asJSON  bool
	limit            int

	payloads *claimcheck.Client // nil without a payload store, or without --payload
	printed  int
}

func tailCommand(own ownDrivers) *cobra.Command {
	f := &tailFlags{own: own}
	c := &cobra.Command{
		Use: "tail", Short: "Print a topic's new events until interrupted", Args: usage(cobra.NoArgs),
		Long: `Prints one line per new event, with its time, type, key and ID. It does not affect any group and creates nothing on the broker. The first
line on standard error says what it is following; events published after that line are shown.

- On kafka, nats and sql, it reads from the broker, so it shows the messages of all producers. During a broker migration it reads from
  the new broker.
- Other transports deliver only to groups, so it follows the outboxes instead; pass the producer's config file. It then shows the events
  that this service records, even before a relay has published them.

Encrypted payloads are not decrypted.`,
		Example: "  seambus tail --config shop.yaml --topic orders\n  seambus tail --config shop.yaml --topic orders --key 41 --payload --json",
		RunE:    func(c *cobra.Command, _ []string) error { return unlessInterrupted(c.Context(), f.run(c)) },
	}
	c.Flags().StringVar(&f.file, "config", "", "the service's config `FILE`")
	c.Flags().StringVar(&f.topic, "topic", "", "topic name; required")
	c.Flags().StringVar(&f.kind, "type", "", "filter by event type")
	c.Flags().StringVar(&f.key, "key", "", "only events with this partition key")
	c.Flags().BoolVar(&f.payload, "payload", false, "also show the payload; with --json in base64, and as payload_json if it is JSON")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print one JSON object per line, including all headers")
	c.Flags().IntVar(&f.limit, "limit", 0, "exit after this many events (default: no limit)")
	return c
}

var errLimitReached = errors.New("the limit is reached")

func (f *tailFlags) run(c *cobra.Command) (err error) {
	if f.file == "" || f.topic == "" {
		return fmt.Errorf("%w: --config FILE and --topic are required", errUsage)
	}
	if f.limit < 0 {
		return fmt.Errorf("%w: --limit is %d, want zero or more", errUsage, f.limit)
	}
	all := services{own: f.own, inspects: true}
	defer func() { err = errors.Join(err, all.close()) }()
	s, err := all.load(c, f.file)
	if err != nil {
		return err
	}
	if f.payload {
		store, err := all.openPayloads(c.Context(), s.config)
		if err != nil {
			return err
		}
		f.payloads, _ = claimcheck.New(store) // it fails only without a bucket
	}
	sources, err := f.sources(c, &all, s)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(c.OutOrStdout())
	err = tail.Follow(c.Context(), sources, func(page tail.Page) error {
		if page.Missed {
			c.PrintErrln("warn   events may be missing here: they were deleted before they were read, or cannot be read")
		}
		ended := f.print(c.Context(), out, page.Messages)
		return cmp.Or(out.Flush(), ended)
	})
	if errors.Is(err, errLimitReached) {
		return nil
	}
	return err
}

// sources opens what the command follows. It names that only afterwards, so a script can wait for the line.
func (f *tailFlags) sources(c *cobra.Command, all *services, s *loadedService) (sources []tail.Source, _ error) {
	name := transportsOf(s.config)[s.config.Route(f.topic).Transport].Name
	switch source, err := f.openBroker(c.Context(), all); {
	case err == nil:
		c.PrintErrf("tail follows topic %s on the transport %s\n", printable(f.topic), name)
		return []tail.Source{source}, nil
	case !errors.Is(err, errors.ErrUnsupported):
		return nil, err
	}
	// Follow the outbox instead. On RabbitMQ, a temporary queue would make a topic without a group
	// look as if it had one, and its events would be lost.
	for _, at := range s.stores {
		if at.set != dialect.SetOutbox {
			continue
		}
		source, err := f.openOutbox(c, all, &at)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	why := "cannot read the transport " + name + " without a group"
	if sources == nil {
		return nil, fmt.Errorf("%w: %s, and %s has no outbox: pass the config file of the topic's producer", errUsage, why, f.file)
	}
	c.PrintErrf("%s, so tail follows the outbox: events from other services and directly published events are not shown\n", why)
	return sources, nil
}

// openBroker returns [errors.ErrUnsupported] if the topic's broker delivers only to groups.
func (f *tailFlags) openBroker(ctx context.Context, all *services) (tail.Source, error) {
	t, closeIt, err := orInService(openToRead(ctx, f.file, f.own))
	if err != nil {
		return nil, err
	}
	source, stop, err := tail.Broker(ctx, broker.Of(t), f.topic)
	if err != nil {
		return nil, errors.Join(err, closeIt())
	}
	all.closeLater(func() error {
		stop()
		return closeIt()
	})
	return source, nil
}

func (f *tailFlags) openOutbox(c *cobra.Command, all *services, at *store) (tail.Source, error) {
	if at.retention == 0 {
		return nil, fmt.Errorf("%w: outboxes.%s.retention is 0, so a relay deletes events before tail sees them: set a retention such as 1h", errUsage, at.name)
	}
	db, err := all.pool(at.place)
	if err == nil {
		err = at.usable(c.Context(), db)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at.where, err)
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(at.prefix))
	if err != nil {
		return nil, err
	}
	return tail.Outbox(c.Context(), op, func(r *outbox.Row) bool { return r.Topic == f.topic && f.selects(r.Type, metadata.KeyText(r.Key)) })
}

func (f *tailFlags) selects(kind, key string) bool {
	return (f.kind == "" || kind == f.kind) && (f.key == "" || key == metadata.KeyText(f.key))
}

// tailed is a line of the output in JSON.
type tailed struct {
	Time        time.Time         `json:"time,omitzero"`
	Topic       string            `json:"topic"`
	Type        string            `json:"type"`
	Key         string            `json:"key"`
	ID          string            `json:"id"`
	Source      string            `json:"source"`
	Version     *uint64           `json:"version,omitempty"`
	Encrypted   bool              `json:"encrypted,omitempty"`
	Error       string            `json:"error,omitempty"` // why the envelope or the payload cannot be read
	Metadata    map[string]string `json:"metadata,omitempty"`
	Payload     *[]byte           `json:"payload,omitempty"` // base64
	PayloadJSON json.RawMessage   `json:"payload_json,omitempty"`
}

// print writes the messages that the flags select.
func (f *tailFlags) print(ctx context.Context, out io.Writer, messages []*message.Message) error {
	for _, msg := range messages {
		e := f.read(msg)
		if !f.selects(e.Type, e.Key) {
			continue
		}
		if f.payload && claimcheck.IsReference(msg) {
			e = f.readLarge(ctx, msg)
		}
		if !f.asJSON {
			e.print(out)
		} else if err := json.NewEncoder(out).Encode(e); err != nil {
			return err
		}
		if f.printed++; f.printed == f.limit {
			return errLimitReached
		}
	}
	return nil
}

func (f *tailFlags) read(msg *message.Message) *tailed {
	e := &tailed{Topic: f.topic}
	env, err := event.FromMessage(msg)
	if err != nil { // only the service has the decoder for such a message
		e.Error = err.Error()
		env = &event.Envelope{ID: msg.UUID, PartitionKey: metadata.KeyText(msg.Metadata[event.MetaPartitionKey]), Metadata: msg.Metadata, Data: msg.Payload}
	}
	e.Time, e.Type, e.Key, e.ID, e.Source = env.Time, env.Type, env.PartitionKey, env.ID, env.Source
	e.Encrypted, e.Metadata = env.Encrypted(), env.Metadata
	if env.HasVersion {
		e.Version = &env.Version
	}
	if f.payload {
		e.Payload, e.PayloadJSON = &env.Data, readableJSON(compact(env.Data))
	}
	return e
}

// readLarge downloads the payload into a copy of msg, so that a page does not keep all of its payloads in memory.
func (f *tailFlags) readLarge(ctx context.Context, msg *message.Message) *tailed {
	whole := msg.Copy()
	err := f.payloads.Load(ctx, whole)
	e := f.read(whole)
	if err != nil {
		e.Error, e.Payload = err.Error(), nil
	}
	return e
}

// compact puts JSON on one line, and returns other text unchanged.
func compact(text []byte) []byte {
	var line bytes.Buffer
	if json.Compact(&line, text) != nil {
		return text
	}
	return line.Bytes()
}

// print writes one line, whatever the producer has put into the event.
func (e *tailed) print(out io.Writer) {
	when := "-"
	if !e.Time.IsZero() {
		when = e.Time.Format("2006-01-02T15:04:05.000Z")
	}
	sayf(out, "%s  %s  key=%s  id=%s", when, printable(cmp.Or(e.Type, "-")), printable(e.Key), printable(e.ID))
	if e.Version != nil {
		sayf(out, "  version=%d", *e.Version)
	}
	if e.Error != "" {
		sayf(out, "  error=%q", e.Error)
	}
	switch {
	case e.Payload == nil:
	case e.Encrypted:
		sayf(out, "  (encrypted, %s)", counted(len(*e.Payload), "byte"))
	case e.PayloadJSON != nil:
		sayf(out, "  %s", e.PayloadJSON)
	default:
		sayf(out, "  %q", *e.Payload)
	}
	sayf(out, "\n")
}
