package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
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
	err := withNATS(ctx, func(conn *natsgo.Conn, address string) (err error) {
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

// withNATS calls use with a new server, because the name of the bucket is fixed.
func withNATS(ctx context.Context, use func(conn *natsgo.Conn, address string) error) error {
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
	host, port, err := net.SplitHostPort(listen)
	if err := errors.Join(err, free.Close()); err != nil {
		return err
	}
	serve := func(ctx context.Context) error {
		err := exec.CommandContext(ctx, program, "-js", "-sd", dir, "-a", host, "-p", port).Run() //nolint:gosec // scripts/services names it
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	return during(ctx, serve, func() (bool, error) {
		conn, err := natsgo.Connect(listen)
		if err != nil {
			return false, nil //nolint:nilerr // the server is starting
		}
		defer conn.Close()
		return true, use(conn, listen)
	})
}

func fillNATS(ctx context.Context, address string, events []*event.Envelope) (err error) {
	settings := nats.Defaults(address)
	settings.Create = &nats.StreamSettings{Partitions: 4}
	t, err := settings.Open(ctx, transport.Needs{})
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
	publish := func(id string) error {
		msg := message.NewMessage(id, []byte(id))
		msg.Metadata[event.MetaPartitionKey] = id[:1]
		return t.Publisher().Publish("order.steps", msg)
	}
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
	inspector, _ := t.(transport.Inspector)
	err = during(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil }, func() (bool, error) {
		state, err := inspector.Inspect(ctx, "order.steps", "billing")
		return state.Lag == 1, err
	})
	return errors.Join(err, sub.Close(), publish("a3"), publish("b2"))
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
		s := natsStream{Config: info.Config, Created: info.Created}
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
