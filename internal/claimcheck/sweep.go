package claimcheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

const (
	day              = 24 * time.Hour
	defaultRetention = 30 * day
	// deletionDelay is how long after its retention a broker may still deliver a message. Kafka deletes
	// whole segments, and by default starts a new one after a week.
	deletionDelay = 7 * day
	forever       = 100 * 365 * day

	sweepInterval = 12 * time.Hour
	sweepTimeout  = 6 * time.Hour
)

// Run deletes expired objects until ctx is canceled. Each sweep lists the whole bucket, so they are rare,
// and the first one has a random delay because replicas start together. c must not be nil.
func (c *Client) Run(ctx context.Context, t broker.Transport, log *slog.Logger) {
	for wait := time.Minute + rand.N(time.Hour); clock.Sleep(ctx, wait); wait = sweepInterval {
		if err := c.Sweep(ctx, t, time.Now()); err != nil && ctx.Err() == nil {
			log.WarnContext(ctx, "cleanup of the payload store failed", "error", errtext.Clean(err))
		}
	}
}

// Sweep deletes this service's objects that have expired at now. It keeps those of a topic whose retention
// is unknown, and reports that.
func (c *Client) Sweep(ctx context.Context, t broker.Transport, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	var errs []error
	retentions := make(map[string]time.Duration)
	err := c.store.Bucket.List(ctx, namePrefix, func(name string) error {
		o, ok := ParseName(name)
		age := now.Sub(o.day.Add(day))
		if !ok || o.owner != c.owner || age < c.minRetention() {
			return nil
		}
		if _, known := retentions[o.Topic]; !known {
			retention, err := c.retention(ctx, t, o.Topic)
			retentions[o.Topic], errs = retention, append(errs, err)
		}
		if age < retentions[o.Topic] {
			return nil
		}
		return c.store.Bucket.Delete(ctx, name)
	})
	return errors.Join(append(errs, err)...)
}

func (c *Client) minRetention() time.Duration {
	if c.store.Retention > 0 {
		return c.store.Retention
	}
	return defaultRetention
}

// retention returns how long a broker of the topic may deliver a reference.
func (c *Client) retention(ctx context.Context, all broker.Transport, topic string) (longest time.Duration, _ error) {
	for _, t := range all.Each(topic) {
		caps := t.Capabilities()
		if !caps.Durable {
			continue
		}
		kept, err := t.Retention(ctx, topic)
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			kept = caps.LongestRedelivery
		case err != nil:
			return forever, fmt.Errorf("the objects of topic %q are kept, because its retention is unknown: %w", topic, err)
		}
		if kept < 0 || kept >= forever || c.store.Retention == 0 && keepsUnread(caps, kept) {
			return forever, nil
		}
		longest = max(longest, kept+min(kept, deletionDelay))
	}
	return longest, nil
}

// keepsUnread reports whether a broker may keep a message until it is read, however long that takes.
// Only the user can then say when a payload is no longer needed.
func keepsUnread(caps transport.Capabilities, retention time.Duration) bool {
	return caps.InDatabase || caps.PlainPubSub || retention == 0
}
