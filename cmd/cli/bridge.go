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
		Use: "bridge", Short: "Move messages from an SQS queue to a topic, so that several groups can receive them", Args: usage(cobra.NoArgs),
		Long: `Moves messages from another program's FIFO or standard queue to a topic. On SIGINT or SIGTERM it receives no more messages, moves
those that it already has, and ends. Body, attributes, MessageGroupId and a unique MessageDeduplicationId stay the same, and each
message group keeps its order. The bridge neither creates nor changes the queue. Several bridges can share one queue.

The topic is the SNS FIFO topic <topic>.fifo, which sends each message to the queues of all groups. Subscribe the groups first:
SNS keeps no messages for a group that subscribes later. With --group the bridge sends directly to the queue of that one group.

If the topic refuses a message, the bridge logs an error and tries again later. Later messages of its message group wait.

Credentials come from the AWS SDK's standard chain: environment, shared files, the machine's role. The bridge must be allowed to
read the attributes of the queue, to receive and delete its messages and change their visibility, and to publish to the topic.`,
		Example: "  seambus bridge --queue orders.fifo --deduplication-ids unique --topic orders --region eu-central-1",
		RunE:    f.run,
	}
	c.Flags().StringVar(&f.queue, "queue", "", "name or URL of the queue to move from")
	c.Flags().StringVar(&f.topic, "topic", "", "name of the topic to move to")
	c.Flags().StringVar(&f.group, "group", "", "send to the queue of this one group, <topic>_<group>.fifo, without SNS")
	c.Flags().StringVar(&f.toQueue, "to-queue", "", "with --group: name or URL of the group's queue, if it is not <topic>_<group>.fifo")
	c.Flags().StringVar(&f.region, "region", "", "AWS region; by default from the AWS SDK's standard chain")
	c.Flags().StringVar(&f.endpoint, "endpoint", "", "URL of SQS and SNS, for emulators and private endpoints; by default the region's")
	c.Flags().DurationVar(&f.lease, "lease", sqs.Driver().(*sqs.Settings).Lease, "how long the messages of a killed bridge stay invisible to other readers")
	c.Flags().StringVar(&f.ids, "deduplication-ids", "", "required for a FIFO queue: unique if each event has its own deduplication id, or reused to replace it with the message id")
	c.Flags().BoolVar(&f.create, "create", false, "create the topic, or with --group its queue, if it does not exist")
	c.Flags().BoolVar(&f.filter, "allow-filter", false, "also move messages that SNS withholds from subscriptions with a filter, because an attribute has a quote or a backslash")
	c.Flags().BoolVar(&f.nativeRedrive, "allow-native-redrive", false, "accept a queue with a redrive policy of fewer than 1000 receives, although SQS may then break the order")
	return c
}

// check returns an error that names every missing or invalid flag.
func (f *bridgeFlags) check() error {
	var errs []error
	if f.queue == "" {
		errs = append(errs, errors.New("--queue is empty, want the name or URL of the queue to move from"))
	}
	if err := topicnames.Check("--topic", f.topic); err != nil {
		errs = append(errs, err)
	}
	if f.toQueue != "" && f.group == "" {
		errs = append(errs, errors.New("--to-queue needs --group: name the group that reads this queue"))
	}
	required := strings.HasSuffix(f.queue, ".fifo")
	if (required || f.ids != "") && f.ids != "unique" && f.ids != "reused" {
		errs = append(errs, fmt.Errorf("--deduplication-ids is %.40q, want unique if each event has its own deduplication id, "+
			"or reused if a new event may have an earlier one", f.ids))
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
