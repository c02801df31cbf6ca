//go:build unix

package nats

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/released"
	"github.com/seambus/seambus/transport"
)

// releasedServer is the file of internal/systest/released/write/nats.go. The buckets are the last streams.
type releasedServer struct {
	Events  []*event.Envelope
	Streams []struct {
		Config   jetstream.StreamConfig
		Created  time.Time
		FirstSeq uint64 // the overflow names a revision of the bucket
		Messages []*natsgo.Msg
	}
}

func TestReleasedStreamsAreReadAndGroupsContinue(t *testing.T) {
	t.Parallel()
	released.Each(t, "nats.json", func(t *testing.T, path string) {
		tr, stored := openReleased(t, path)
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		must(t, err)
		messages, err := sub.Subscribe(t.Context(), "orders")
		must(t, err)
		released.Receive(t, stored.Events, messages)

		// A new message goes to the partition that the release chose for its key.
		for _, id := range []string{"a4", "b3", "c2"} {
			must(t, tr.Publisher().Publish("order.steps", keyed(id[:1], id)))
		}
		wantOneSubjectForEachKey(t, tr.js)

		sub, err = tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		must(t, err)
		messages, err = sub.Subscribe(t.Context(), "order.steps")
		must(t, err)
		want := []string{"a2", "a3", "a4", "b2", "b3", "c2"}
		var got []string
		for range want {
			msg := await.Receive(t, "the next message", messages)
			got = append(got, msg.UUID)
			msg.Ack()
		}
		slices.SortStableFunc(got, func(a, b string) int { return int(a[0]) - int(b[0]) })
		if !slices.Equal(got, want) {
			t.Errorf("the group got %q, want %q", got, want)
		}
	})
}

func TestReleasedGroupContinuesFromTheOverflow(t *testing.T) {
	t.Parallel()
	released.Each(t, "nats-overflow.json", func(t *testing.T, path string) {
		tr, _ := openReleased(t, path)
		wantWaiting(t, tr, "a2", "a3")
		b := subscribe(t, tr)
		b.next("a2").Ack()
		b.next("a3").Ack()
		awaitLag(t, tr, 0)
	})
}

// openReleased starts a server with the streams of a file.
func openReleased(t *testing.T, path string) (*natsTransport, releasedServer) {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	var stored releasedServer
	must(t, json.Unmarshal(text, &stored))
	settings := newServer(t, "").settings()
	settings.Create = nil // a changed name of a stream or of a bucket must fail
	tr := open(t, settings)
	stored.restore(t, tr.js)
	return tr, stored
}

// restore creates the streams again. A group knows its stream by the times of its creation and
// of its messages, which only the server can set. So restore replaces the times in the buckets.
func (r *releasedServer) restore(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	seenAt := regexp.MustCompile(`"at":"[^"]+"`)
	created := make(map[string]string)
	for _, s := range r.Streams {
		s.Config.FirstSeq = s.FirstSeq
		stream, err := js.CreateStream(t.Context(), s.Config)
		must(t, err)
		info, err := stream.Info(t.Context())
		must(t, err)
		for _, msg := range s.Messages {
			for then, now := range created {
				msg.Data = bytes.ReplaceAll(msg.Data, []byte(then), []byte(now))
			}
			if strings.HasPrefix(s.Config.Name, "KV_") {
				msg.Data = seenAt.ReplaceAll(msg.Data, []byte(`"at":"`+info.TimeStamp.Format(time.RFC3339Nano)+`"`))
			}
			msg.Header.Del(jetstream.ExpectedLastSubjSeqHeader) // the bucket has no earlier revision here
			_, err := js.PublishMsg(t.Context(), msg)
			must(t, err)
		}
		created[s.Created.Format(time.RFC3339Nano)] = info.Created.Format(time.RFC3339Nano)
	}
}

func wantOneSubjectForEachKey(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	stream, err := js.Stream(t.Context(), "seambus_order=steps")
	must(t, err)
	subjects := make(map[string]string)
	for i := range stream.CachedInfo().State.LastSeq {
		msg, err := stream.GetMsg(t.Context(), i+1)
		must(t, err)
		key := msg.Header.Get(event.MetaPartitionKey)
		if earlier, known := subjects[key]; known && earlier != msg.Subject {
			t.Errorf("key %s has moved from %s to %s", key, earlier, msg.Subject)
		}
		subjects[key] = msg.Subject
	}
}
