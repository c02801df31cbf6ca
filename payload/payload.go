// Package payload describes the store for payloads that are too large for the broker, also known as
// the claim check pattern. The relay and Bus.Publish upload such a payload and publish a reference
// to it. Consumers download it before they handle the event, so handlers do not notice a difference.
//
// Most programs add the payloads setting to their config file, and pass blobstore.Open to
// config.WithPayloadDriver. Programs that assemble their components in code pass a [Store] to
// bus.WithPayloadStore and outbox.WithPayloadStore. See docs/guide/large-payloads.md.
package payload

import (
	"context"
	"errors"
	"time"
)

// MaxBytes is the size limit of a payload, after encoding and encryption.
const MaxBytes = 64 << 20

// ErrNotFound means that a [Bucket] is reachable, but does not contain the object.
var ErrNotFound = errors.New("object not found")

// Store configures where large payloads are kept, and for how long.
type Store struct {
	// Bucket contains the objects. The producers and consumers of a topic must use the same one.
	Bucket Bucket
	// Service is the name of this service. A bus deletes only the expired objects that were uploaded
	// under this name, so services with different retentions can share a bucket.
	Service string
	// Retention is the minimum time that objects are kept. They are kept longer if the broker retains
	// their messages for longer. Zero means 30 days or, if the broker keeps unread messages without a
	// time limit, that objects are never deleted.
	Retention time.Duration
}

// Bucket is an object store. Package blobstore implements it for directories, S3, GCS and Azure.
//
// Its methods must be safe for concurrent use, and must return when ctx is canceled. Every error
// other than [ErrNotFound] counts as an outage.
type Bucket interface {
	// Put creates or replaces an object. When it returns nil, the object must be durable and visible
	// to other processes. Readers must never see a partial object.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns the first limit bytes of an object, or all of it if it is shorter.
	Get(ctx context.Context, name string, limit int) ([]byte, error)
	// List calls fn with each object name that has the prefix. It stops at the first error of fn, and
	// returns it. fn may call Delete.
	List(ctx context.Context, prefix string, fn func(name string) error) error
	// Delete removes an object. It returns nil if the object does not exist.
	Delete(ctx context.Context, name string) error
	// Close releases the bucket's resources. The program that opened the bucket must call it.
	Close() error
}

// Driver opens the bucket at a URL. It must not retain ctx.
type Driver func(ctx context.Context, url string) (Bucket, error)
