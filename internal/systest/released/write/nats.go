package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

// natsStream is a stream as the server stores it. A bucket is a stream too.
type natsStream struct {
	Config   jetstream.StreamConfig
	Created  time.Time
	FirstSeq uint64
	Messages []natsMessage
}

type natsMessage struct {
	Subject string
	Header  natsgo.Header
	Data    []byte
}

// writeNATS writes all streams of a server. The topic orders has the examples. On the topic
// order.steps, group billing has finished a1, b1 and c1, but not a2, a3 and b2.
func writeNATS(ctx context.Context, name string) error {
	events := append(examples(), &event.Envelope{
		ID: "d", Source: "/shop", Type: "order.step", Time: examples()[0].Time,
		Metadata: map[string]string{"Nats-Rollup": "all", "remark": " two\nlines"}, // NATS would obey or change these
	})
	var streams []natsStream
	err := withNATS(ctx, "1GB", func(conn *natsgo.Conn, address string) (err error) {
		if err := fillNATS(ctx, address, events); err != nil {
			return err
		}
		streams, err = readStreams(ctx, conn, "seambus_orders", "seambus_order=steps", "KV_seambus_groups")
		return err
	})
	if err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	return writeJSON(name, map[string]any{"events": events, "streams": streams})
}

func writeJSON(name string, value any) error {
	text, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(text, '\n'), 0o644) //nolint:gosec // the file is committed
}

// withNATS calls use with a new server, because the name of the bucket is fixed. storage limits
// the size of its files.
func withNATS(ctx context.Context, storage string, use func(conn *natsgo.Conn, address string) error) error {
	program, err := address("SEAMBUS_TEST_NATS_SERVER")
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "seambus-release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	free, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	listen := free.Addr().String()
	conf := filepath.Join(dir, "conf")
	err = os.WriteFile(conf, fmt.Appendf(nil, "listen: %q\njetstream: {store_dir: %q, max_file_store: %s}\n", listen, dir, storage), 0o600)
	if err := errors.Join(err, free.Close()); err != nil {
		return err
	}
	serve := func(ctx context.Context) error {
		err := exec.CommandContext(ctx, program, "-c", conf).Run() //nolint:gosec // scripts/services names it
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the end of ctx has killed the server
		}
		return err
	}
	return during(ctx, serve, func() (bool, error) {
		conn, err := natsgo.Connect(listen)
		if err != nil {
			return false, nil // the server is starting
		}
		defer conn.Close()
		return true, use(conn, listen)
	})
}

func openNATS(ctx context.Context, address string) (transport.Transport, error) {
	settings := nats.Defaults(address)
	settings.Create = &nats.StreamSettings{Partitions: 4}
	return settings.Open(ctx, transport.Needs{})
}

// publishStep publishes a message whose key is the first letter of its id.
func publishStep(t transport.Transport, topic, id string) error {
	msg := message.NewMessage(id, []byte(id))
	msg.Metadata[event.MetaPartitionKey] = id[:1]
	return t.Publisher().Publish(topic, msg)
}

func awaitLag(ctx context.Context, t transport.Transport, topic string, lag int64) error {
	inspector, _ := t.(transport.Inspector)
	return during(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil }, func() (bool, error) {
		state, err := inspector.Inspect(ctx, topic, "billing")
		return state.Lag == lag, err
	})
}

func fillNATS(ctx context.Context, address string, events []*event.Envelope) (err error) {
	t, err := openNATS(ctx, address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	for _, e := range events {
		if err := t.Publisher().Publish("orders", e.Message()); err != nil {
			return err
		}
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		return err
	}
	messages, err := sub.Subscribe(ctx, "order.steps")
	if err != nil {
		return err
	}
	publish := func(id string) error { return publishStep(t, "order.steps", id) }
	// The keys a and b share a partition, so a finished message follows an unfinished one there.
	for _, id := range []string{"a1", "a2", "b1", "c1"} {
		if err := publish(id); err != nil {
			return err
		}
		select {
		case msg := <-messages:
			if id != "a2" {
				msg.Ack()
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return errors.Join(awaitLag(ctx, t, "order.steps", 1), sub.Close(), publish("a3"), publish("b2"))
}

// writeOverflow writes the streams of a server whose storage is full. On the topic orders, group
// billing has finished a1, but not a2 and a3. Only the bucket in memory has that position.
func writeOverflow(ctx context.Context, name string) error {
	var streams []natsStream
	err := withNATS(ctx, "8KB", func(conn *natsgo.Conn, address string) (err error) {
		if err := fillOverflow(ctx, address); err != nil {
			return err
		}
		streams, err = readStreams(ctx, conn, "seambus_orders", "KV_seambus_groups", "KV_seambus_overflow")
		return err
	})
	if err != nil {
		return fmt.Errorf("nats with full storage: %w", err)
	}
	return writeJSON(name, map[string]any{"streams": streams})
}

func fillOverflow(ctx context.Context, address string) (err error) {
	t, err := openNATS(ctx, address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	if err := errors.Join(publishStep(t, "orders", "a1"), publishStep(t, "orders", "a2"), publishStep(t, "orders", "a3")); err != nil {
		return err
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		return err
	}
	messages, err := sub.Subscribe(ctx, "orders")
	if err != nil {
		return err
	}
	select {
	case first := <-messages:
		for n := 0; err == nil; n++ { // until the server refuses one
			err = publishStep(t, "filler", fmt.Sprint("f", n))
		}
		first.Ack()
	case <-ctx.Done():
		return ctx.Err()
	}
	return errors.Join(awaitLag(ctx, t, "orders", 2), sub.Close())
}

func readStreams(ctx context.Context, conn *natsgo.Conn, names ...string) (all []natsStream, _ error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		stream, err := js.Stream(ctx, name)
		if err != nil {
			return nil, err
		}
		info := stream.CachedInfo()
		s := natsStream{Config: info.Config, Created: info.Created, FirstSeq: info.State.FirstSeq}
		s.Config.Metadata = nil         // the server's own
		info.Config.AllowDirect = false // a direct read adds headers
		for seq := info.State.FirstSeq; seq <= info.State.LastSeq; seq++ {
			msg, err := stream.GetMsg(ctx, seq)
			if err != nil {
				return nil, err
			}
			s.Messages = append(s.Messages, natsMessage{msg.Subject, msg.Header, msg.Data})
		}
		all = append(all, s)
	}
	return all, nil
}
