package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
)

const (
	// pullMessages is the most messages with payloads that a consumer fetches ahead.
	pullMessages = 256
	// abandonedAfter is how long the server keeps the consumers of a killed process.
	abandonedAfter = time.Minute
	// discardTimeout is short because a dead node never confirms the deletion of its consumer.
	discardTimeout = 250 * time.Millisecond

	tooManyConsumers jetstream.ErrorCode = 10026
)

var errSilent = errors.New("the consumer does not answer")

// consumer is a temporary consumer without acknowledgements. It lives in the memory of one node.
//
// It sends its own pull requests, one at a time. The server ends each of them with a status. So
// silence soon shows that the node is gone.
type consumer struct {
	stream  *stream
	api     jetstream.Consumer
	inbox   *natsgo.Subscription
	replies chan *natsgo.Msg
	late    *time.Timer // of next

	pulls    int    // number of the latest request
	request  pull   // what is left of it; Batch is zero after its end
	received uint64 // messages from all requests
	answered bool   // any request has reached the consumer
	oversize bool   // the next message is larger than max_payload, which was lowered
}

// pull is the body of a pull request.
type pull struct {
	Batch    int           `json:"batch"`
	MaxBytes int           `json:"max_bytes,omitempty"`
	Expires  time.Duration `json:"expires"`
}

// fetched is a message from a consumer.
type fetched struct {
	jetstream.RawStreamMsg
	pending uint64 // later messages that the consumer has
}

// consumer creates a consumer with the filter and the start of config.
func (s *stream) consumer(ctx context.Context, config jetstream.ConsumerConfig) (*consumer, error) {
	config.AckPolicy = jetstream.AckNonePolicy
	config.MemoryStorage = true
	config.Replicas = 1
	config.InactiveThreshold = abandonedAfter
	if most := s.Config.ConsumerLimits.InactiveThreshold; most > 0 {
		config.InactiveThreshold = min(abandonedAfter, most)
	}
	api, err := s.place(ctx, config)
	if hasCode(err, tooManyConsumers) {
		return nil, fmt.Errorf("stream %s needs a consumer for each partition of each group; raise max_consumers: %w", s.Config.Name, err)
	} else if err != nil {
		return nil, fmt.Errorf("create a consumer of stream %s: %w", s.Config.Name, err)
	}
	const statuses = 8
	batch := pullMessages
	if config.HeadersOnly {
		batch = countWindow
	}
	c := &consumer{stream: s, api: api, replies: make(chan *natsgo.Msg, batch+statuses), late: time.NewTimer(abandonedAfter)}
	if c.inbox, err = s.conn.ChanSubscribe(s.conn.NewInbox()+".*", c.replies); err != nil {
		s.discard(api.CachedInfo().Name)
		return nil, err
	}
	return c, nil
}

// place creates a consumer on a node that answers. A cluster picks one of the stream's nodes at
// random, and for minutes also a dead one. Each new name is a new pick.
func (s *stream) place(ctx context.Context, config jetstream.ConsumerConfig) (jetstream.Consumer, error) {
	var unused sync.Map // names that the server may know
	api, err := ask(ctx, func(ctx context.Context) (jetstream.Consumer, error) {
		named := config
		named.Name = event.NewID()
		api, err := s.api.CreateConsumer(ctx, named)
		if err == nil || ctx.Err() != nil {
			unused.Store(named.Name, nil)
		}
		return api, err
	})
	if err == nil {
		unused.Delete(api.CachedInfo().Name)
	}
	var deleting sync.WaitGroup
	for name := range unused.Range {
		deleting.Go(func() { s.discard(name.(string)) })
	}
	deleting.Wait()
	return api, err
}

func (s *stream) discard(consumer string) {
	ctx, cancel := context.WithTimeout(context.Background(), discardTimeout)
	defer cancel()
	_ = s.api.DeleteConsumer(ctx, consumer) // otherwise the server deletes it after abandonedAfter
}

func (c *consumer) close() {
	_ = c.inbox.Unsubscribe() // fails only if the connection is closed
	c.stream.discard(c.api.CachedInfo().Name)
}

// next returns the next message, or nil if a request has ended. A new request asks for batch
// messages and lasts for idle. next returns errSilent if the server is late by more than patience.
func (c *consumer) next(ctx context.Context, batch int, idle, patience time.Duration) (*fetched, error) {
	if c.request.Batch == 0 {
		if err := c.pull(batch, idle); err != nil {
			return nil, err
		}
	}
	c.late.Reset(idle + patience)
	for {
		select {
		case msg := <-c.replies:
			if msg.Reply != "" { // only a stored message has one; its headers may look like a status
				return c.accept(msg)
			}
			if msg.Subject == c.replyTo() {
				return nil, c.end(ctx, msg.Header, idle)
			}
		case <-c.late.C:
			return nil, errSilent
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *consumer) pull(batch int, idle time.Duration) error {
	const subjects = 4096 // they count against the limit of a pull, but not against max_payload
	info := c.api.CachedInfo()
	c.pulls++
	c.request = pull{Batch: batch, MaxBytes: int(c.stream.conn.MaxPayload()) + subjects, Expires: idle}
	if most := info.Config.MaxRequestBatch; most > 0 { // from the server's max_request_batch
		c.request.Batch = min(batch, most)
	}
	if c.oversize {
		c.request = pull{Batch: 1, Expires: idle}
	}
	body, err := json.Marshal(c.request)
	if err != nil {
		return err
	}
	return c.stream.conn.PublishRequest(jetstream.DefaultAPIPrefix+"CONSUMER.MSG.NEXT."+info.Stream+"."+info.Name, c.replyTo(), body)
}

// replyTo differs for each request, so that a late status does not end the next one.
func (c *consumer) replyTo() string {
	return fmt.Sprint(strings.TrimSuffix(c.inbox.Subject, "*"), c.pulls)
}

func (c *consumer) accept(msg *natsgo.Msg) (*fetched, error) {
	meta, err := msg.Metadata()
	if err != nil {
		return nil, err
	}
	c.received++
	if meta.Sequence.Consumer != c.received {
		return nil, fmt.Errorf("the consumer sent its message %d, want %d", meta.Sequence.Consumer, c.received)
	}
	c.answered = true
	c.oversize = false
	c.request.Batch--
	c.request.MaxBytes -= msg.Size()
	if c.request.MaxBytes == 0 { // the server then ends the request without a status
		c.request.Batch = 0
	}
	raw := jetstream.RawStreamMsg{Subject: msg.Subject, Sequence: meta.Sequence.Stream, Time: meta.Timestamp, Header: msg.Header, Data: msg.Data}
	return &fetched{RawStreamMsg: raw, pending: meta.NumPending}, nil
}

// end handles the status that ends a request.
func (c *consumer) end(ctx context.Context, status natsgo.Header, idle time.Duration) error {
	code, text := status.Get("Status"), status.Get("Description")
	c.request.Batch = 0
	switch {
	case code == "408": // expired
	case code == "409" && strings.Contains(text, "Exceeds MaxBytes"):
		c.oversize = int64(c.request.MaxBytes) > c.stream.conn.MaxPayload()
	case code == "503" && !c.answered: // the node of this connection does not know the new consumer yet
		pause(ctx, idle)
		return nil
	default:
		return fmt.Errorf("the consumer has ended with status %s %s", code, text)
	}
	c.answered = true
	return nil
}
