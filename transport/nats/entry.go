package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	bucketName   = "seambus_groups"
	overflowName = "seambus_overflow"
	// overflowTimeout limits the search for an entry in the overflow while the storage may have room.
	overflowTimeout = 2 * time.Second
)

// Errors of the server for which the client has no name.
const (
	accountFull     jetstream.ErrorCode = 10002
	serverFull      jetstream.ErrorCode = 10023
	storeFailed     jetstream.ErrorCode = 10077 // also for a bucket at its max_bytes
	streamOffline   jetstream.ErrorCode = 10118
	streamUnusable  jetstream.ErrorCode = 10194 // offline, with a reason
	writeInProgress jetstream.ErrorCode = 10164 // a compare-and-set during another one, on a cluster
)

const noOverflow = "%w; the storage is full, and the group cannot continue in memory: %w"

var errConflict = errors.New("another member has changed the group")

// entry loads and stores one group. It is not safe for concurrent use.
//
// A group is in the bucket. But full storage refuses each write, and then the group must still work
// off its backlog. So it moves to the overflow, a second bucket in memory. The copy there counts only
// while the bucket has the revision from which it was made. Each store tries the bucket first, so the
// group moves back when there is room.
//
// A move can drop the latest writes to the overflow, and so can a restart of the server. That is safe:
// older positions cause duplicates but no loss, and a member revokes the leases that it does not find.
type entry struct {
	t   *natsTransport
	key string

	bucket, overflow jetstream.KeyValue // nil until needed, and after an error
	stored           time.Time          // when the member last renewed its lease
	full             error              // why it has refused the latest one
}

// overflowed is a group in the overflow.
type overflowed struct {
	*group
	Base uint64 `json:"base"` // revision in the bucket
}

func (t *natsTransport) entry(topic, group string) *entry {
	return &entry{t: t, key: t.settings.groupKey(topic, group)}
}

// load returns the group. It creates missing buckets if create is not nil.
func (e *entry) load(ctx context.Context, create *StreamSettings) (g *group, err error) {
	if e.bucket == nil {
		if e.bucket, err = e.t.bucket(ctx, bucketName, create); err != nil {
			return nil, err
		}
	}
	g = newGroup()
	if g.revision, err = readKey(ctx, e.bucket, e.key, g); err != nil {
		e.bucket = nil // it may be gone
		return nil, err
	}
	switch {
	case e.full != nil:
		if g, err = e.loadOverflow(ctx, g, create); err != nil {
			err = fmt.Errorf(noOverflow, e.full, err)
			e.full = nil // the next round tries the bucket again, which may have room by then
		}
		return g, err
	case time.Since(e.stored) < e.t.settings.Lease*9/10: // no other member can have taken this member's partitions
		return g, nil
	}
	ctx, cancel := context.WithTimeout(ctx, overflowTimeout)
	defer cancel()
	newer, err := e.loadOverflow(ctx, g, nil)
	// Most accounts never have an overflow, and no member can work in one whose node is away. After any
	// other error the overflow may have newer owners.
	if isMissing(err) || unanswered(err) || hasCode(err, streamOffline, streamUnusable) {
		return g, nil
	}
	return newer, err
}

// loadOverflow returns the copy of g in the overflow, or g if there is no valid one.
func (e *entry) loadOverflow(ctx context.Context, g *group, create *StreamSettings) (_ *group, err error) {
	if e.overflow == nil {
		if e.overflow, err = e.t.bucket(ctx, overflowName, create); err != nil {
			return nil, err
		}
	}
	copied := overflowed{group: newGroup()}
	revision, err := readKey(ctx, e.overflow, e.key, &copied)
	if err != nil {
		e.overflow = nil
		return nil, err
	}
	if revision != 0 && copied.Base == g.revision {
		copied.revision = g.revision
		g = copied.group
	}
	g.overflowRevision = revision
	return g, nil
}

// store returns errConflict if the group must be loaded again.
func (e *entry) store(ctx context.Context, g *group) error {
	revision, err := writeKey(ctx, e.bucket, e.key, g.revision, g)
	if err == nil {
		g.revision = revision
		if g.overflowRevision != 0 { // the copy would count again if an operator deleted the key
			_ = e.overflow.Delete(ctx, e.key, jetstream.LastRevision(g.overflowRevision))
		}
		e.stored = time.Now()
		e.full = nil
		return nil
	}
	if !hasCode(err, accountFull, serverFull, storeFailed) {
		return err
	}
	known := e.full != nil
	e.stored = time.Time{}
	e.full = err
	if !known {
		return errConflict // load has not prepared the overflow
	}
	if _, failed := writeKey(ctx, e.overflow, e.key, g.overflowRevision, overflowed{g, g.revision}); failed != nil {
		return fmt.Errorf(noOverflow, err, failed)
	}
	return nil
}

// readKey decodes the value of key, and returns its revision. That is zero if the key is missing.
func readKey(ctx context.Context, kv jetstream.KeyValue, key string, value any) (revision uint64, err error) {
	stored, err := ask(ctx, func(ctx context.Context) (jetstream.KeyValueEntry, error) { return kv.Get(ctx, key) })
	if err == nil {
		revision = stored.Revision()
		err = json.Unmarshal(stored.Value(), value)
	}
	if err != nil && !errors.Is(err, jetstream.ErrKeyNotFound) {
		return 0, fmt.Errorf("read key %s in bucket %s: %w", key, kv.Bucket(), err)
	}
	return revision, nil
}

// writeKey returns the new revision, or errConflict if key no longer has this revision.
func writeKey(ctx context.Context, kv jetstream.KeyValue, key string, revision uint64, value any) (uint64, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return 0, err
	}
	if revision == 0 {
		revision, err = kv.Create(ctx, key, text)
	} else {
		revision, err = kv.Update(ctx, key, text, revision)
	}
	if hasCode(err, writeInProgress) || errors.Is(err, jetstream.ErrKeyExists) {
		return 0, errConflict
	} else if err != nil {
		return 0, fmt.Errorf("write key %s in bucket %s: %w", key, kv.Bucket(), err)
	}
	return revision, nil
}

// bucket returns the bucket or the overflow. It creates a missing one if create is not nil.
func (t *natsTransport) bucket(ctx context.Context, name string, create *StreamSettings) (jetstream.KeyValue, error) {
	find := func(ctx context.Context) (jetstream.KeyValue, error) {
		kv, err := t.js.KeyValue(ctx, name)
		if errors.Is(err, jetstream.ErrBucketNotFound) {
			return nil, fmt.Errorf("bucket %s is missing; create it with `seambus create`, or set create: %w", name, err)
		} else if err != nil {
			return nil, fmt.Errorf("bucket %s: %w", name, t.explain(err))
		}
		return kv, nil
	}
	if create == nil {
		return ask(ctx, find)
	}
	config := bucketConfig(name)
	return ensure(ctx, "bucket "+name, find, func(ctx context.Context) error {
		return t.created("bucket "+name, t.replicated(create, func(replicas int) error {
			config.Replicas = replicas
			_, err := t.js.CreateKeyValue(ctx, config)
			return err
		}))
	})
}
