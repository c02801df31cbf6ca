// Package claimcheck moves payloads that are too large for the broker into a payload store, and back.
//
// Read in this order: reference.go defines what is published in place of a payload, client.go
// uploads and downloads, publisher.go decides which messages need an upload, and sweep.go deletes
// expired objects. memory.go is a bucket for tests.
package claimcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

// Client uses a payload store. It is safe for concurrent use. A nil Client stands for no store.
type Client struct {
	store payload.Store
	owner string

	failure atomic.Pointer[OutageError] // nil while the store works
	probing atomic.Bool
}

// New returns a client of s.
func New(s payload.Store) (*Client, error) {
	if nilcheck.IsNil(s.Bucket) {
		return nil, errors.New("the payload store's Bucket is nil (did you check the error from blobstore.Open?)")
	}
	if s.Retention < 0 {
		return nil, fmt.Errorf("the payload store's Retention is %v, want zero or more", s.Retention)
	}
	return &Client{store: s, owner: hash(s.Service, ownerDigits)}, nil
}

// OutageError reports that the store has failed. The event is not the cause.
type OutageError struct {
	cause   string
	at      time.Time
	probeAt time.Time // earliest time of the next probe; zero if the request failed quickly
}

func (e *OutageError) Error() string { return "payload store is unavailable: " + e.cause }

// Is makes consumers and relays retry. It does not match [transport.ErrUnavailable], because a relay
// would then stop publishing small events too.
func (e *OutageError) Is(target error) bool {
	return target == event.ErrUnavailable || target == transport.ErrTopicUnavailable
}

// IsOutage reports whether err contains an [OutageError].
func IsOutage(err error) bool {
	_, is := errors.AsType[*OutageError](err)
	return is
}

// ErrNoStore is the error for a reference in a process without a store.
var ErrNoStore = event.Contract(event.Disclose(errors.New(
	"the payload is in a payload store, but none is configured: add the producer's payloads setting to the config file, or use bus.WithPayloadStore")))

// upload stores the payload of msg, and returns a copy of msg that contains a reference instead.
func (c *Client) upload(topic string, msg *message.Message) (*message.Message, error) {
	ref := newReference(c.owner, topic, msg, time.Now())
	err := c.call(msg.Context(), ref.Size, func(ctx context.Context) error { return c.store.Bucket.Put(ctx, ref.Object, msg.Payload) })
	if err != nil {
		return nil, err
	}
	return ref.replace(msg), nil
}

// Load replaces the reference in msg with its payload. It does nothing if msg is not a reference. It
// assigns new Metadata and Payload fields, so it does not modify what msg shares with a transport.
//
// The error is an [OutageError], the cause of ctx, or permanent. msg is then unchanged.
func (c *Client) Load(ctx context.Context, msg *message.Message) error {
	if !IsReference(msg) {
		return nil
	}
	if c == nil {
		return ErrNoStore
	}
	ref, err := parseReference(msg)
	if err != nil {
		return err
	}
	data, err := c.download(ctx, ref, ref.Object)
	if errors.Is(err, event.ErrPermanent) {
		data, err = c.downloadCopy(ctx, ref, err)
	}
	if err == nil {
		ref.restore(msg, data)
	}
	return err
}

func (c *Client) download(ctx context.Context, ref reference, name string) (data []byte, _ error) {
	err := c.call(ctx, ref.Size, func(ctx context.Context) (err error) {
		data, err = c.store.Bucket.Get(ctx, name, ref.Size+1) // one more, to notice a longer object
		return err
	})
	switch {
	case errors.Is(err, payload.ErrNotFound):
		return nil, permanent("the payload is missing from the payload store: object %s has expired or was erased, or the producer uses another store", name)
	case err == nil && !ref.matches(data):
		return nil, permanent("the payload in the payload store has the wrong digest: object %s was changed after the upload", name)
	}
	return data, err
}

// downloadCopy looks for the latest other upload of the payload, so that a replay from the outbox makes a
// dead letter readable again. If there is none, it returns cause.
func (c *Client) downloadCopy(ctx context.Context, ref reference, cause error) ([]byte, error) {
	var latest string
	err := c.call(ctx, 0, func(ctx context.Context) error {
		return c.store.Bucket.List(ctx, ref.Object[:len(PrefixOf(""))], func(name string) error {
			if ref.hasCopy(name) {
				latest = max(latest, name)
			}
			return nil
		})
	})
	if err != nil || latest == "" {
		return nil, cmp.Or(err, cause)
	}
	return c.download(ctx, ref, latest)
}

// Err returns the cause of a current outage, or nil. An old failure says nothing, because the events that
// needed the store may have been discarded.
func (c *Client) Err() error {
	if c == nil {
		return nil
	}
	if failure := c.failure.Load(); failure != nil && time.Since(failure.at) < 3*time.Minute {
		return failure
	}
	return nil
}

func permanent(format string, args ...any) error {
	return event.Permanent(event.Disclose(fmt.Errorf(format, args...)))
}

// A transfer may take baseTimeout, plus [clock.Transfer].
const baseTimeout = 10 * time.Second

// A store that needs longer than slowFailure to fail would occupy the workers that small events need.
// Until it works again, only one caller at a time uses it, and the others fail immediately. The pause
// after each failure keeps a Publish call from waiting again for each of its large messages.
const (
	slowFailure  = 250 * time.Millisecond
	probeTimeout = 2 * time.Second
	probePause   = 2 * time.Second
)

// call runs one request for size bytes. It returns nil, [payload.ErrNotFound], the cause of ctx, or an
// [OutageError].
func (c *Client) call(ctx context.Context, size int, request func(context.Context) error) error {
	if failure := c.failure.Load(); failure != nil && !failure.probeAt.IsZero() {
		if time.Now().Before(failure.probeAt) || !c.probing.CompareAndSwap(false, true) {
			return failure
		}
		defer c.probing.Store(false)
		// A store that is too slow for the probe receives a real request once per minute.
		if !c.responds(ctx) && time.Since(failure.at) <= time.Minute {
			c.failure.CompareAndSwap(failure, &OutageError{failure.cause, failure.at, time.Now().Add(probePause)})
			return failure
		}
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, baseTimeout+clock.Transfer(size))
	defer cancel()
	switch err := request(limited); {
	case err == nil, errors.Is(err, payload.ErrNotFound):
		c.failure.Store(nil)
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	default:
		failure := &OutageError{cause: errtext.Clean(err), at: time.Now()}
		if failure.at.Sub(began) > slowFailure {
			failure.probeAt = failure.at.Add(probePause)
		}
		c.failure.Store(failure)
		return failure
	}
}

// responds probes the store. An error counts as a response, because a producer may lack the privilege
// to read.
func (c *Client) responds(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, _ = c.store.Bucket.Get(ctx, namePrefix+"probe", 1)
	return ctx.Err() == nil
}

// Ping returns nil if the bucket can be listed.
func Ping(ctx context.Context, b payload.Bucket) error {
	ctx, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	return b.List(ctx, PrefixOf(""), func(string) error { return nil })
}
