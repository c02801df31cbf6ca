package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport/sqs"
)

type bridgeFlags struct {
	queue, topic, group, toQueue  string
	region, endpoint, ids         string
	nativeRedrive, create, filter bool
	lease                         time.Duration
}

func bridgeCommand() *cobra.Command {
	f := new(bridgeFlags)
	c := &cobra.Command{
		Use: "bridge", Short: "Forward messages from an SQS queue to a topic, so that several groups can consume them", Args: usage(cobra.NoArgs),
		Long: `Forwards messages from an external producer's FIFO or standard queue to a topic. The body, attributes, MessageGroupId and a unique
MessageDeduplicationId are preserved, as is the ordering within each message group. The bridge neither creates nor modifies the queue, and
several bridges can share one queue. On SIGINT or SIGTERM it stops receiving, forwards the messages it has already received, and exits.

The destination is the SNS FIFO topic <topic>.fifo, which fans out to the queues of all groups. Subscribe the groups first, because SNS does
not retain messages for later subscribers. With --group, the bridge sends directly to that group's queue instead.

If the topic rejects a message, the bridge logs an error and retries later. Later messages in the same message group are blocked meanwhile.

Credentials come from the AWS SDK's default chain: environment, shared files, instance role. The bridge needs permission to read the
queue's attributes, to receive and delete its messages and change their visibility, and to publish to the topic.`,
		Example: "  seambus bridge --queue orders.fifo --deduplication-ids unique --topic orders --region eu-central-1",
		RunE:    f.run,
	}
	c.Flags().StringVar(&f.queue, "queue", "", "name or URL of the source queue")
	c.Flags().StringVar(&f.topic, "topic", "", "destination topic")
	c.Flags().StringVar(&f.group, "group", "", "send directly to this group's queue, <topic>_<group>.fifo, bypassing SNS")
	c.Flags().StringVar(&f.toQueue, "to-queue", "", "with --group: name or URL of the group's queue, if it is not <topic>_<group>.fifo")
	c.Flags().StringVar(&f.region, "region", "", "AWS region (default: from the AWS SDK's default chain)")
	c.Flags().StringVar(&f.endpoint, "endpoint", "", "SQS and SNS endpoint URL, for emulators and private endpoints (default: the region's endpoint)")
	c.Flags().DurationVar(&f.lease, "lease", sqs.Driver().(*sqs.Settings).Lease, "visibility timeout: how long messages stay invisible to other consumers if the bridge is killed")
	c.Flags().StringVar(&f.ids, "deduplication-ids", "", "required for a FIFO queue: unique if each event has its own deduplication ID, or reused to replace it with the message ID")
	c.Flags().BoolVar(&f.create, "create", false, "create the topic, or with --group its queue, if it does not exist")
	c.Flags().BoolVar(&f.filter, "allow-filter", false, "also forward messages that SNS withholds from filtered subscriptions because an attribute contains a quote or backslash")
	c.Flags().BoolVar(&f.nativeRedrive, "allow-native-redrive", false, "accept a queue whose redrive policy allows fewer than 1000 receives, although SQS may then break ordering")
	return c
}

// check returns an error that names every missing or invalid flag.
func (f *bridgeFlags) check() error {
	var errs []error
	if f.queue == "" {
		errs = append(errs, errors.New("--queue is empty, want the name or URL of the source queue"))
	}
	if err := topicnames.Check("--topic", f.topic); err != nil {
		errs = append(errs, err)
	}
	if f.toQueue != "" && f.group == "" {
		errs = append(errs, errors.New("--to-queue requires --group: specify the group that consumes this queue"))
	}
	required := strings.HasSuffix(f.queue, ".fifo")
	if (required || f.ids != "") && f.ids != "unique" && f.ids != "reused" {
		errs = append(errs, fmt.Errorf("--deduplication-ids is %.40q, want unique if each event has its own deduplication ID, "+
			"or reused if a new event may reuse an earlier one", f.ids))
	}
	if f.group != "" {
		if err := topicnames.Check("--group", f.group); err != nil {
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

func (f *bridgeFlags) options(topics sqs.TopicClient, log *slog.Logger) []sqs.Option {
	opts := []sqs.Option{sqs.WithLease(f.lease), sqs.WithLogger(log)}
	if f.group != "" {
		opts = append(opts, sqs.WithQueue(f.topic, f.group, sqs.Queue{Name: f.toQueue}))
	} else {
		opts = append(opts, sqs.WithFanout(topics))
	}
	if f.create {
		opts = append(opts, sqs.WithCreate())
	}
	return opts
}

func (f *bridgeFlags) run(c *cobra.Command, _ []string) (err error) {
	if err := f.check(); err != nil {
		return err
	}
	client, topics, err := sqs.Connect(c.Context(), f.region, f.endpoint)
	if err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), nil))
	t, err := sqs.New(client, f.options(topics, log)...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	done, err := t.Bridge(c.Context(), sqs.Queue{Name: f.queue, AllowNativeRedrive: f.nativeRedrive, AllowFilter: f.filter, DeduplicationIDs: f.ids}, f.topic)
	sayf(c.OutOrStdout(), "moved %d messages from %s to %s, refused %d times\n", done.Moved, f.queue, f.topic, done.Refused)
	return err
}
