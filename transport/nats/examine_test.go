//go:build unix

package nats

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

// examine checks the settings for the group billing, and returns the warnings as one error.
func examine(t *testing.T, s *Settings) (warnings, err error) {
	err = s.Examine(t.Context(), transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}},
		Warn:          func(text string) { warnings = errors.Join(warnings, errors.New(text)) },
	})
	return warnings, err
}

func TestCheckNamesEachLimit(t *testing.T) {
	t.Parallel()
	type stream = jetstream.StreamConfig
	type bucket = jetstream.KeyValueConfig
	for _, c := range []struct {
		account, server string
		stream          func(*stream)
		bucket          *bucket
		prepare         func(*testing.T, *natsTransport)
		fails, warns    string
	}{
		{account: "max_consumers: 9, max_streams: 3, max_file: 1MB"},
		{account: "max_consumers: 3", fails: "max_consumers of the account is 3"},
		{account: "max_consumers: 8", warns: "raise it to 9"},
		{account: "max_consumers: 9", warns: "raise it to 17", prepare: func(t *testing.T, tr *natsTransport) {
			e := tr.entry("orders", "shipping")
			g, err := e.load(t.Context(), tr.settings.Create)
			must(t, err)
			must(t, e.store(t.Context(), g))
		}},
		{account: "max_bytes_required: true", fails: "max_bytes_required"},
		{account: "max_streams: 1", fails: "max_streams of the account is 1"},
		{account: "max_file: 0", fails: "max_file of the account is 0"},
		{account: "max_file: 1MB, max_mem: 0", warns: "max_mem is 0"},
		{account: "max_file: 1MB, max_streams: 2", warns: "max_streams is reached"},
		{account: "max_file: 4KB", warns: "raise the account's max_file", prepare: func(_ *testing.T, tr *natsTransport) { fillStorage(tr) }},
		{server: "max_payload: 20KB", warns: "max_payload is 20480"},
		{stream: func(c *stream) { c.MaxConsumers = 3 }, fails: "max_consumers of the stream is 3"},
		{stream: func(c *stream) { c.NoAck = true }, fails: "no_ack"},
		{stream: func(c *stream) { c.MaxBytes = 500 }, warns: "never fits"},
		{stream: func(c *stream) { c.PersistMode = jetstream.AsyncPersistMode }, warns: "persist_mode"},
		{stream: func(c *stream) { c.MaxMsgs, c.Discard = 5, jetstream.DiscardOld }, warns: "discard old"},
		{stream: func(c *stream) { c.MaxMsgs = 5 }, warns: "max_msgs of 5", prepare: func(_ *testing.T, tr *natsTransport) { fillStorage(tr) }},
		{stream: func(c *stream) { c.MaxAge = 24 * time.Hour }},
		{stream: func(c *stream) { c.MaxAge = 23 * time.Hour }, warns: "max_age 23h"},
		{stream: func(c *stream) { c.AllowRollup = true }, warns: "allow_rollup_hdrs"},
		{stream: func(c *stream) { c.AllowMsgTTL = true }, warns: "allow_msg_ttl"},
		{stream: func(c *stream) { c.AllowMsgCounter, c.Discard = true, jetstream.DiscardOld }, warns: "allow_msg_counter"},
		{stream: func(c *stream) { c.Sources = []*jetstream.StreamSource{{Name: "other"}} }, warns: "has sources"},
		{bucket: &bucket{TTL: time.Hour}, warns: "TTL"},
		{bucket: &bucket{Storage: jetstream.MemoryStorage}, warns: "in memory"},
		{bucket: &bucket{MaxValueSize: 1000}, warns: "max_value_size is 1000"},
		{bucket: &bucket{MaxBytes: 1000}, warns: "max_bytes 1000"},
	} {
		t.Run(cmp.Or(c.fails, c.warns, "enough"), func(t *testing.T) {
			t.Parallel()
			s := newServer(t, limited(c.account)+"\n"+c.server).settings()
			s.MaxMessageBytes = 1000
			tr := open(t, s)
			if c.stream != nil {
				config := s.streamConfig("orders", s.Create)
				c.stream(&config)
				_, err := tr.js.CreateStream(t.Context(), config)
				must(t, err)
			}
			if c.bucket != nil {
				c.bucket.Bucket = bucketName
				_, err := tr.js.CreateKeyValue(t.Context(), *c.bucket)
				must(t, err)
			}
			if c.prepare != nil {
				c.prepare(t, tr)
			}
			warnings, err := examine(t, s)
			if (err != nil) != (c.fails != "") || (warnings != nil) != (c.warns != "") || !strings.Contains(fmt.Sprint(err, warnings), c.fails+c.warns) {
				t.Errorf("got the error %v and the warnings %v", err, warnings)
			}
		})
	}
}

// The check cannot see some of these limits, and need not report the others.
func TestGroupWorksWithinLimitsOfConsumers(t *testing.T) {
	t.Parallel()
	s := newServerWith(t, "limits {max_request_batch: 2, max_ack_pending: 1}", limited("max_mem: 0, max_consumers: 9, max_ack_pending: 1")).settings()
	tr := open(t, s)
	config := s.streamConfig("orders", s.Create)
	config.ConsumerLimits = jetstream.StreamConsumerLimits{InactiveThreshold: 30 * time.Second, MaxAckPending: 1}
	_, err := tr.js.CreateStream(t.Context(), config)
	must(t, err)
	if warnings, err := examine(t, s); warnings != nil || err != nil {
		t.Errorf("got the error %v and the warnings %v", err, warnings)
	}
	ids := []string{"a1", "a2", "a3", "a4", "a5"}
	publish(t, tr, ids...)
	b := subscribe(t, tr)
	wantWaiting(t, tr, ids...)
	for _, id := range ids {
		b.next(id).Ack()
	}
}

func TestMessageFromBeforeALowerMaxPayloadArrives(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "")
	s := srv.settings()
	tr := open(t, s)
	large := keyed("a", "a1")
	large.Payload = make([]byte, 100_000)
	must(t, tr.Publisher().Publish("orders", large))
	tr.Close()
	srv.kill()
	srv.start("max_payload: 20KB")
	s.MaxMessageBytes = 1000
	subscribe(t, open(t, s)).next("a1")
}

func TestCheckReportsThatItCannotCountTheGroups(t *testing.T) {
	t.Parallel()
	e := &exam{t: open(t, newServer(t, "").settings())}
	if e.otherGroups(t.Context(), "orders", nil); e.errs != nil {
		t.Errorf("got %v without a bucket", e.errs)
	}
	e.t.conn.Close()
	e.otherGroups(t.Context(), "orders", nil)
	says(t, errors.Join(e.errs...), "list the groups")
}

func TestCheckWarnsOfASingleReplicaInACluster(t *testing.T) {
	t.Parallel()
	for replicas, want := range map[int]bool{1: true, 3: false} {
		var warnings string
		e := &exam{needs: transport.Needs{Warn: func(text string) { warnings += text }}}
		e.losses(&jetstream.StreamInfo{Config: jetstream.StreamConfig{Replicas: replicas}, Cluster: &jetstream.ClusterInfo{Name: "east"}})
		if strings.Contains(warnings, "only one replica") != want {
			t.Errorf("%d replicas: got the warnings %q", replicas, warnings)
		}
	}
}
