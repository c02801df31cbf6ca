package kafka

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

const (
	// maxExclusive limits how many calls with several messages are sent at the same time.
	maxExclusive = 8
	// firstFlush is how long the first flush of a call may take before it is repeated.
	firstFlush = 50 * time.Millisecond
)

// producers holds the clients for publishing.
type producers struct {
	cfg    *config
	topics *topics

	slots chan struct{}           // a token for each exclusive producer in use
	idle  chan *exclusiveProducer // exclusive producers that are not in use
	ctx   context.Context         // ends when the transport is closed
	end   context.CancelFunc

	generation atomic.Int64   // number of renewals
	outdated   atomic.Bool    // a client has used an id that its topic no longer has
	retiring   sync.WaitGroup // shared producers that are not closed yet

	mu     sync.Mutex
	shared *sharedProducer // nil until a call needs it
}

// sharedProducer is the producer for calls with one message.
type sharedProducer struct {
	*kgo.Client
	calls sync.WaitGroup
}

// takeShared returns the shared producer. The caller must call Done of its calls.
func (p *producers) takeShared() (*sharedProducer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, transport.ErrClosed
	}
	if p.shared == nil {
		client, err := p.newClient(nil)
		if err != nil {
			return nil, err
		}
		p.shared = &sharedProducer{Client: client}
	}
	p.shared.calls.Add(1)
	return p.shared, nil
}

// renew makes later calls use new clients. Running calls finish with the old ones.
//
// Purging a topic from a client is not safe. Its sequence numbers would begin again, and if it has
// already written to the new topic, the broker would drop the next records as duplicates.
func (p *producers) renew() {
	p.generation.Add(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.shared
	if old == nil {
		return
	}
	p.shared = nil
	p.retiring.Go(func() {
		closeOld := sync.OnceFunc(old.Close)
		defer context.AfterFunc(p.ctx, closeOld)()
		old.calls.Wait()
		closeOld()
	})
}

// newClient returns a client for publishing. If unplaced is not nil, it is an exclusive producer,
// which sends only during a flush.
func (p *producers) newClient(unplaced *unplacedRecords) (*kgo.Client, error) {
	opts := append(p.cfg.common(),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(partitioner{p.topics}),
		kgo.RecordDeliveryTimeout(p.cfg.DeliveryTimeout),
		// Without this option, a record whose acknowledgement was lost would stay in the client
		// until a broker is available, and could then overtake messages that were sent again in the
		// meantime. With it, a record may be sent twice.
		kgo.AllowIdempotentProduceCancellation(),
		kgo.ProducerBatchMaxBytesFn(p.topics.batchMax),
		kgo.MaxBufferedRecords(1<<20), // the calls of Publish limit the number
		kgo.BrokerMaxWriteBytes(int32(max(p.cfg.MaxMessageBytes, defaultMaxMessageBytes)+batchRoom+requestRoom)),
	)
	if unplaced != nil {
		opts = append(opts, kgo.ManualFlushing(), kgo.WithHooks(unplaced))
	} else {
		opts = append(opts, kgo.ProducerLinger(0)) // records that arrive while a batch is being sent form the next one
	}
	return kgo.NewClient(opts...)
}

// takeExclusive returns a producer for one call. It returns nil if done is closed before one is
// free.
func (p *producers) takeExclusive(done <-chan struct{}) (*exclusiveProducer, error) {
	select {
	case p.slots <- struct{}{}:
	case <-done:
		return nil, nil
	}
	generation := p.generation.Load()
	select {
	case client := <-p.idle:
		if client.generation == generation {
			return client, nil
		}
		client.Close()
	default:
	}
	unplaced := new(unplacedRecords)
	client, err := p.newClient(unplaced)
	if err != nil {
		<-p.slots
		return nil, err
	}
	return &exclusiveProducer{client, unplaced, generation}, nil
}

// flush sends all records of the producer and waits for their results. It returns an error if this
// takes longer than the delivery timeout plus backstop, if interrupted ends, or if the transport is
// closed.
func (p *producers) flush(interrupted context.Context, client *exclusiveProducer) error {
	ctx, cancel := context.WithTimeout(p.ctx, p.cfg.DeliveryTimeout+backstop)
	defer cancel()
	defer context.AfterFunc(interrupted, cancel)()
	select {
	case <-client.unplaced.none():
	case <-ctx.Done():
		return ctx.Err()
	}
	// The client learns the partitions of a new topic only after it has placed the last record. An
	// earlier flush would skip these partitions and wait forever. So each flush has a time limit
	// and is repeated.
	for wait := firstFlush; ; wait = min(2*wait, time.Second) {
		part, cancel := context.WithTimeout(ctx, wait)
		err := client.Flush(part)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}

// giveBack makes the producer available to other calls. If it has failed, it is closed, which
// settles its remaining records.
func (p *producers) giveBack(client *exclusiveProducer, failed error) {
	if failed == nil {
		p.idle <- client // never blocks: the channel has room for all slots
	} else {
		client.Close()
	}
	<-p.slots
}

// close waits for the calls that are sending. The producers' context must have ended.
func (p *producers) close() {
	p.renew()
	p.retiring.Wait()
	for range maxExclusive { // when all slots are taken, no call uses a producer
		p.slots <- struct{}{}
	}
	for {
		select {
		case client := <-p.idle:
			client.Close()
		default:
			return
		}
	}
}

// exclusiveProducer is a producer that only one call uses at a time. It sends only during a flush.
type exclusiveProducer struct {
	*kgo.Client
	unplaced   *unplacedRecords
	generation int64
}

// unplacedRecords holds the records of a call that the client has not yet assigned to a partition.
// The client first has to learn the partitions of a new topic. If a flush began before that, it
// would send the first records, and if the broker refused one of them, later records of the same
// key would still be sent. So a flush waits until all records have a partition.
type unplacedRecords struct {
	mu       sync.Mutex
	records  map[*kgo.Record]struct{}
	complete bool          // no more records will be added
	empty    chan struct{} // closed when complete is true and no records are left
}

// reset prepares u for a new call.
func (u *unplacedRecords) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.records, u.complete, u.empty = make(map[*kgo.Record]struct{}), false, make(chan struct{})
}

func (u *unplacedRecords) add(r *kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.records[r] = struct{}{}
}

// none returns a channel that is closed when every record has a partition or has failed. After this
// call, no record may be added.
func (u *unplacedRecords) none() <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.complete = true
	if len(u.records) == 0 {
		close(u.empty)
	}
	return u.empty
}

// remove removes a record that has a partition or has failed. The client may call it from any
// goroutine, and twice for a record.
func (u *unplacedRecords) remove(r *kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, ok := u.records[r]; !ok {
		return
	}
	delete(u.records, r)
	if u.complete && len(u.records) == 0 {
		close(u.empty)
	}
}

// OnProduceRecordPartitioned implements a hook of the client.
func (u *unplacedRecords) OnProduceRecordPartitioned(r *kgo.Record, _ int32) { u.remove(r) }
