package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

const repairNote = "warn   topic %s was in use before, so its groups may have lost events. Run `seambus verify --repair` with the files of all " +
	"services, before later events overtake the lost ones: see docs/operations/restore.md#the-broker-has-lost-its-data\n"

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

The command does not bring back the events of a deleted topic, queue, binding or subscription. If it changes a topic that an inbox or an
outbox of the files has used, it warns. Then run seambus verify --repair.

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
	var changes []config.Seen
	named := false
	for i, cfg := range configs {
		found, err := f.create(ctx, out, f.files[i], cfg)
		errs = append(errs, err)
		named = named || err != nil || len(found.Seen)+len(found.Changed) > 0
		changes = slices.Concat(changes, found.Changed, found.MaybeChanged)
	}
	if len(changes) > 0 {
		f.warnOfLosses(ctx, out, configs, changes)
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

// warnOfLosses names the changed topics that were in use before. A broker does not tell a new topic
// from a lost one, so the databases of the services decide.
func (f *createFlags) warnOfLosses(ctx context.Context, out io.Writer, configs []*config.Config, changes []config.Seen) {
	var used []string
	for i, cfg := range configs {
		topics, err := f.usedTopics(ctx, f.files[i], cfg)
		if err != nil {
			sayf(out, "warn   %s: it is unknown whether these topics are new; if they are not, run `seambus verify --repair`: %s\n", f.files[i], errtext.Clean(err))
		}
		used = append(used, topics...)
	}
	slices.Sort(used)
	for _, topic := range slices.Compact(used) {
		name := namesOnBrokers(configs, topic)
		if slices.ContainsFunc(changes, func(c config.Seen) bool { return name.MatchString(c.Text) }) {
			sayf(out, repairNote, topic)
		}
	}
}

// usedTopics returns the topics to which a file's inbox has subscribed, or its outboxes have published.
func (f *createFlags) usedTopics(ctx context.Context, file string, cfg *config.Config) (topics []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	add := func(database, set, prefix string, read func(context.Context, *sql.DB, string) ([]string, error)) error {
		db, err := openDatabase(ctx, file, cfg, database, true)
		if errors.Is(err, dbschema.ErrSchema) { // the file of SQLite does not exist yet
			return nil
		} else if err != nil {
			return err
		}
		defer func() { _ = db.Close() }() // nothing was written
		d, err := dialect.For(db)
		if err != nil {
			return err
		}
		if version, err := dbschema.Of(d).Applied(ctx, db, set, prefix); err != nil || version == 0 {
			return err
		}
		found, err := read(ctx, db, prefix)
		topics = append(topics, found...)
		return err
	}
	var first error // the others mostly have the same cause
	if cfg.Inbox != nil {
		first = add(cfg.Inbox.Database, dialect.SetInbox, dialect.DefaultPrefix, subscribedTopics)
	}
	for _, box := range cfg.Outboxes {
		first = cmp.Or(first, add(box.Database, dialect.SetOutbox, cmp.Or(box.Prefix, dialect.DefaultPrefix), outboxstore.PublishedTopics))
	}
	return topics, first
}

func subscribedTopics(ctx context.Context, db *sql.DB, _ string) (topics []string, _ error) {
	in, err := inboxstore.OpenSettings(ctx, db)
	if err != nil {
		return nil, err
	}
	for _, s := range in.Subscriptions {
		if s.Topic != "" { // a group of a plain router has none
			topics = append(topics, s.Topic)
		}
	}
	return topics, nil
}

// namesOnBrokers matches the names of a topic and its queues in the text of a change. A transport may
// put a prefix before the topic, and a group or a suffix after _ or a dot.
func namesOnBrokers(configs []*config.Config, topic string) *regexp.Regexp {
	names := []string{topic}
	for _, cfg := range configs {
		for _, t := range append(slices.Collect(maps.Values(cfg.Transports)), cfg.Transport) {
			namer, ok := t.Settings.(transport.Namer)
			if !ok {
				continue
			}
			topics, groups := namer.Names()
			if name := topics[topic]; name != "" {
				names = append(names, name)
			}
			for key, name := range groups {
				if strings.HasPrefix(key, topic+"/") || strings.HasPrefix(key, "*/") {
					names = append(names, strings.ReplaceAll(name, "*", topic))
				}
			}
		}
	}
	for i, name := range names {
		names[i] = regexp.QuoteMeta(name)
	}
	return regexp.MustCompile(`(` + strings.Join(names, "|") + `)($|[^a-z0-9-])`)
}
