//go:build unix

package nats

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

// beforePowerCut returns a server with the message a1. cutPower restarts it without later messages.
func beforePowerCut(t *testing.T) (srv *server, cutPower func()) {
	srv = newServer(t, "")
	files, backup := filepath.Join(srv.dir, "jetstream", "$G", "streams", "seambus_orders"), t.TempDir()
	tr := open(t, srv.settings())
	publish(t, tr, "a1")
	tr.Close()
	must(t, srv.process.Process.Signal(os.Interrupt))
	srv.process.Wait()
	must(t, os.CopyFS(backup, os.DirFS(files)))
	srv.start("")
	return srv, func() {
		srv.kill()
		must(t, os.RemoveAll(files))
		must(t, os.CopyFS(files, os.DirFS(backup)))
		srv.start("")
	}
}

// losesEnd returns a server whose stream has lost a2 and a3, which the group billing has handled.
func losesEnd(t *testing.T) *server {
	srv, cutPower := beforePowerCut(t)
	tr := open(t, srv.settings())
	publish(t, tr, "a2", "a3")
	b := subscribe(t, tr)
	for range 3 {
		b.next("a").Ack()
	}
	awaitLag(t, tr, 0)
	tr.Close()
	cutPower()
	return srv
}

func TestStreamThatLostItsEndAndWasFilledAgainIsReadAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ids    []string
		change func(*group)
	}{
		"to the same length": {[]string{"a4", "a5"}, func(*group) {}},
		"further":            {[]string{"a4", "a5", "a6"}, func(*group) {}},
		"without last_time":  {[]string{"a4", "a5", "a6"}, func(g *group) { g.Stream.LastTime = time.Time{} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tr := open(t, losesEnd(t).settings())
			must(t, changeGroup(tr, "orders", "billing", c.change))
			publish(t, tr, c.ids...)
			all := slices.Concat([]string{"a1"}, c.ids)
			wantWaiting(t, tr, all...)
			b := subscribe(t, tr)
			for _, id := range all {
				b.next(id).Ack()
			}
			awaitLoss(t, tr, "lost its latest messages")
		})
	}
}

func TestLostEndIsFoundLaterIfNoConsumerCanBeCreated(t *testing.T) {
	t.Parallel()
	tr := open(t, losesEnd(t).settings())
	publish(t, tr, "a4", "a5", "a6")
	s := ordersStream(t, tr)
	s.Config.MaxConsumers = 1
	_, err := tr.js.UpdateStream(t.Context(), s.Config)
	must(t, err)
	var taken *consumer
	await.Success(t, "the only consumer is taken", func() (err error) {
		taken, err = s.consumer(t.Context(), jetstream.ConsumerConfig{})
		return err
	})
	subscribe(t, tr).Close()
	taken.close()
	s.Config.MaxConsumers = -1 // the server may still count that consumer
	_, err = tr.js.UpdateStream(t.Context(), s.Config)
	must(t, err)
	subscribe(t, tr)
	awaitLoss(t, tr, "lost its latest messages")
}

func TestLossOfMessagesThatWereReadAfterTheLatestRoundIsFound(t *testing.T) {
	t.Parallel()
	srv, cutPower := beforePowerCut(t)
	s := srv.settings()
	s.Lease = time.Hour
	tr := open(t, s)
	var m *member // has a round only when the test calls one
	tr.engine = delivery.New("nats", func(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		m = tr.newMember(sub)
		return m, m.round(ctx, callTimeout)
	}, nil)
	b := subscribe(t, tr)
	publish(t, tr, "a2", "a3")
	for range 3 {
		b.next("a").Ack()
	}
	cutPower()
	publish(t, tr, "a4", "a5", "a6")
	await.That(t, "a loss", func() bool {
		await.Work(m.interval)
		return m.round(t.Context(), callTimeout) == nil && slices.ContainsFunc(tr.Incidents(), isLoss)
	})
}

func isLoss(i transport.Incident) bool { return i.Kind == transport.Loss }

func TestRestartThatLosesNothingIsNotALoss(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "")
	tr := open(t, srv.settings())
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	b.next("a1").Ack()
	awaitLag(t, tr, 0)
	tr.Close()
	srv.kill()
	srv.start("")
	tr = open(t, srv.settings())
	publish(t, tr, "a2")
	subscribe(t, tr).next("a2")
	if got := tr.Incidents(); slices.ContainsFunc(got, isLoss) {
		t.Errorf("got incidents %v", got)
	}
}
