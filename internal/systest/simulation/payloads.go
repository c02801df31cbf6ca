package simulation

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/payload"
)

// messageLimit is the brokers' size limit in plans with large payloads.
const messageLimit = 2500

var padding = strings.Repeat("-", messageLimit)

// drawLargePayloads draws after the other features, so that it does not change what they draw.
func drawLargePayloads(d dice, without []string) {
	p := d.plan
	if !d.chance(25) || slices.Contains(without, "large-payloads") || p.has("unordered") {
		return
	}
	p.features = append(p.features, "large-payloads")
	if d.chance(60) && !slices.Contains(without, "store-outages") {
		p.features = append(p.features, "store-outages")
		for range 2 {
			s := storeOutage{For: d.milliseconds(300, 2000, 8000), Uploads: d.chance(40)}
			p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(s))
		}
	}
}

// pad makes half of the events too large for the broker. All events with one ID get the same size.
func (p *Plan) pad(b body) body {
	if p.has("large-payloads") && crc32.ChecksumIEEE([]byte(b.ID))%2 == 0 {
		b.Padding = padding
	}
	return b
}

// storeOutage makes downloads fail, and perhaps uploads too. The next steps run while it lasts.
type storeOutage struct {
	For     time.Duration
	Uploads bool
}

func (s storeOutage) run(w *world) {
	if !w.virtual {
		s.For = min(s.For, time.Second)
	}
	until := max(int64(w.now()+s.For), w.bucket.noDownloads.Load())
	if w.bucket.noDownloads.Store(until); s.Uploads {
		w.bucket.noUploads.Store(until)
	}
}

// bucket is the payload store of a world.
type bucket struct {
	claimcheck.Memory

	world                  *world
	noUploads, noDownloads atomic.Int64 // until when
	uploaded, deleted      sync.Map     // the keys are names
	refused                sync.Map     // counts failed uploads by the prefix of the event's ID
}

// uploads has every object of the running worlds by name, even after its deletion, so that [bodyIn] can
// identify a reference.
var uploads sync.Map

var errStoreDown = errors.New("the store is down")

func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	if int64(b.world.now()) < b.noUploads.Load() {
		n, _ := b.refused.LoadOrStore(name[:len(claimcheck.PrefixOf(""))], new(atomic.Int64))
		n.(*atomic.Int64).Add(1)
		return errStoreDown
	}
	uploads.Store(name, slices.Clone(data))
	b.uploaded.Store(name, nil)
	b.world.note(func(h *model.History) { h.Uploads++ })
	return b.Memory.Put(ctx, name, data)
}

func (b *bucket) Get(ctx context.Context, name string, limit int) ([]byte, error) {
	if int64(b.world.now()) < b.noDownloads.Load() {
		return nil, errStoreDown
	}
	return b.Memory.Get(ctx, name, limit)
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	b.deleted.Store(name, nil)
	return b.Memory.Delete(ctx, name)
}

// failedUploads returns how many attempts of an outbox row the store's outages explain.
func (b *bucket) failedUploads(id string) int {
	if n, ok := b.refused.Load(claimcheck.PrefixOf(id)); ok {
		return int(n.(*atomic.Int64).Load())
	}
	return 0
}

// forget removes the objects of a world that has ended from uploads.
func (b *bucket) forget() {
	for name := range b.uploaded.Range {
		uploads.Delete(name)
	}
}

// search returns a place if an object contains text.
func (b *bucket) search(text string) []string {
	for _, name := range b.Names() {
		if data, _ := b.Memory.Get(context.Background(), name, payload.MaxBytes); dialecttest.Contains(data, text) {
			return []string{"the payload store"}
		}
	}
	return nil
}

// payloadStore has a service name of its own, which makes the names of its objects unique among all worlds.
func (w *world) payloadStore() payload.Store {
	return payload.Store{Bucket: w.bucket, Service: fmt.Sprintf("%p", w)}
}

var objectName = regexp.MustCompile(`"object":"([^"]+)"`)

// objectOf returns the name of the object that msg refers to, or "".
func objectOf(msg *message.Message) string {
	if !claimcheck.IsReference(msg) {
		return ""
	}
	if m := objectName.FindSubmatch(msg.Payload); m != nil {
		return string(m[1])
	}
	return ""
}

// payloadIn returns the payload that msg contains or refers to.
func payloadIn(msg *message.Message) []byte {
	if !claimcheck.IsReference(msg) {
		return msg.Payload
	}
	if data, ok := uploads.Load(objectOf(msg)); ok {
		return data.([]byte)
	}
	return nil
}

// hasDeleted reports whether msg refers to an object that was deleted.
func (b *bucket) hasDeleted(msg *message.Message) (deleted bool) {
	if name := objectOf(msg); name != "" {
		_, deleted = b.deleted.Load(name)
	}
	return deleted
}

// checkOwnCopy reports a parked event that contains a reference, unless an erasure has deleted its object.
func (w *world) checkOwnCopy(msg *message.Message) {
	if objectOf(msg) != "" && !w.bucket.hasDeleted(msg) {
		w.ok("inbox", fmt.Errorf("event %s is stored without its payload", msg.UUID))
	}
}
