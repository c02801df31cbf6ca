package bus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/swap"
)

// Beginning specifies where a new consumer group starts reading a topic.
type Beginning int

const (
	// BeginWithOldest starts with the oldest event that the broker retains for the group.
	BeginWithOldest Beginning = iota
	// BeginWithNew skips events published before the group first started.
	BeginWithNew
)

// WithBeginning sets where a new group starts reading the topic. It applies only to a
// subscription's first startup, and never moves an existing position on the broker.
//
// By default, a group starts with the oldest event. To keep a new or renamed group from
// reprocessing history by accident, its first startup fails if its backlog contains an event that
// is over an hour old. This check applies to groups with an inbox on the sql transport, Kafka and
// NATS. If you do want the old events, pass [BeginWithOldest].
//
// [BeginWithNew] stores the position on the broker before [Bus.Ready] is closed. It requires
// [WithInbox], because the inbox remembers that the group has started before. Only the first
// startup skips events. If the broker later loses the position, or you switch brokers, the group
// resumes with the oldest event. The first startup fails if the transport cannot skip events; see
// [transport.Beginner].
//
// On Kafka, NATS and the sql and memory transports, the group skips everything published before its
// first startup, even if `seambus create` ran earlier. On RabbitMQ, and on SQS behind SNS, it skips
// only what was published before its queue was created.
//
// The events that a group skips in this way are not lost events, so `seambus verify` does not
// repair them. It counts them separately, as "before the group's time".
//
// If a Kafka group is already consuming other topics, skipping causes a rebalance.
func WithBeginning(b Beginning) SubscribeOption {
	return subscribeOption{"bus.WithBeginning", b, func(s *subscription) {
		if b != BeginWithOldest && b != BeginWithNew {
			s.errs = append(s.errs, fmt.Errorf("beginning is %d, want bus.BeginWithOldest or bus.BeginWithNew", b))
		}
		s.beginning, s.beginningSet = b, true
	}}
}

// sagaTopic is a [SubscribeOption] of package saga. It marks a subscription whose old events start
// instances, with deadlines that may be over.
type sagaTopic interface{ StartsInstances() }

// beginner subscribes at the broker, and decides where a new group begins. It is not safe for
// concurrent use.
type beginner struct {
	*subscription
	transport broker.Transport
	inbox     consume.Attachment
	log       *slog.Logger
	move      *swap.Group
	service   string
	label     string // see package roster
	first     bool   // the subscription had not run on this inbox before this start
	past      consume.Past
	read      bool // past was read; once, because the inbox stores settings while the broker is away

	backlogUnknown bool        // see admit
	onConflict     func(error) // nil unless the subscription may open late; see reportConflict
}

// prepare runs before each attempt to subscribe, and returns the label of the inbox. b may be nil.
func (b *beginner) prepare(ctx context.Context, peers *topicGroups) (label string, _ error) {
	if b == nil {
		return "", peers.prepare(ctx)
	}
	if err := b.admit(ctx); err != nil {
		return "", err
	}
	if err := peers.prepare(ctx); err != nil {
		return "", err
	}
	return b.label, b.begin(ctx)
}

func (b *beginner) readPast(ctx context.Context) (err error) {
	if b.read {
		return nil
	}
	if b.past, err = b.inbox.Past(ctx); err != nil {
		return fmt.Errorf("read the group's beginning from seambus_retentions: %w", explainRetentions(err))
	}
	b.read, b.first = true, !b.past.Ran
	return nil
}

// begin sets the position of a group that begins with new events.
//
// The broker is written before the inbox. After a crash in between, the next start finds the position.
func (b *beginner) begin(ctx context.Context) error {
	if b.beginning != BeginWithNew {
		return nil
	}
	if err := b.readPast(ctx); err != nil || b.past.Ran {
		return err
	}
	began, err := b.transport.BeginWithNew(ctx, b.Topic.Name(), b.Group)
	switch unsupported := errors.Is(err, errors.ErrUnsupported); {
	case unsupported && b.watchers != nil: // earlier events do watchers no harm
		return nil
	case unsupported:
		return fmt.Errorf("%w: remove `begin_with: new` (bus.WithBeginning), or use another transport", err)
	case err != nil:
		return err
	}
	if err := b.inbox.Begin(ctx, began); err != nil {
		return fmt.Errorf("store the group's beginning in seambus_retentions: %w", explainRetentions(err))
	}
	b.past = consume.Past{Ran: true, Beginning: began}
	if began.IsZero() {
		b.log.InfoContext(ctx, "group already has a position, resuming from it")
	} else {
		b.log.InfoContext(ctx, "group begins with new events", slog.Time("since", began))
	}
	return nil
}

// explainRetentions adds the reason to an error of that table, and the remedy if rights are missing.
func explainRetentions(err error) error {
	if dialect.TroubleOf(err) == dialect.Denied {
		return fmt.Errorf("%w: bus.Watch and `begin_with: new` need SELECT, INSERT and UPDATE on this table; `seambus check` prints the GRANT statement", err)
	}
	return dialect.Explain(err)
}

// clockSlack is how much older than a group's beginning a later event may seem.
const clockSlack = time.Minute

// warnOfBacklog warns if the subscription is about to handle old events that its owner may not expect.
// It runs after the subscription has opened. Without an answer of the broker it logs nothing. b may be nil.
func (b *beginner) warnOfBacklog(ctx context.Context) {
	if b == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lagPatience)
	defer cancel()
	switch {
	case b.beginning == BeginWithNew && !b.past.Beginning.IsZero():
		state, err := b.transport.Inspect(ctx, b.Topic.Name(), b.Group)
		if err == nil && state.Oldest > time.Since(b.past.Beginning)+clockSlack {
			b.log.WarnContext(ctx, "group is receiving events from before its starting position", slog.Time("began", b.past.Beginning), slog.Int64("lag", state.Lag),
				slog.String("remedy", "the broker may have lost the group's position; see docs/operations/groups.md"))
		}
	case b.saga && b.beginning == BeginWithOldest && b.transport.For(b.Topic.Name()).Can(broker.Lag):
		if past, err := b.inbox.Past(ctx); err != nil || past.Ran {
			return
		}
		if lag, err := b.transport.Lag(ctx, b.Topic.Name(), b.Group); err == nil && lag > 0 {
			b.log.WarnContext(ctx, "new saga is handling earlier events whose deadlines may have passed", slog.Int64("lag", lag),
				slog.String("remedy", "to skip them, set begin_with: new before a saga's first start; see docs/guide/sagas.md"))
		}
	}
}
