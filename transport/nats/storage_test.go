//go:build unix

package nats

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/transport"
)

// limited returns the configuration of a server whose only account has these limits.
func limited(limits string) string {
	return "accounts {shop {jetstream {" + limits + "}, users: [{user: shop, password: shop}]}}, no_auth_user: shop"
}

// fillStorage publishes a0, a1 and so on until the server refuses one, and returns their number.
func fillStorage(tr *Transport) (n int) {
	for tr.Publisher().Publish("orders", keyed("a", fmt.Sprint("a", n))) == nil {
		n++
	}
	return n
}

func awaitLag(t *testing.T, tr *Transport, want int) {
	t.Helper()
	await.Success(t, fmt.Sprint("a lag of ", want), func() error {
		lag, err := tr.Lag(t.Context(), "orders", "billing")
		if err == nil && lag != int64(want) {
			return fmt.Errorf("it is %d", lag)
		}
		return err
	})
}

func TestGroupWorksOffItsBacklogWhileTheStorageIsFull(t *testing.T) {
	t.Parallel()
	for name, limits := range map[string][2]string{"server": {"max_file_store: 8KB", ""}, "account": {"", limited("max_file: 8KB")}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tr := open(t, newServerWith(t, limits[0], limits[1]).settings())
			subscribe(t, tr).Close()
			n := fillStorage(tr)

			b := subscribe(t, tr)
			b.next("a0").Ack()
			awaitLag(t, tr, n-1)
			other := subscribe(t, tr)
			if state, err := tr.Inspect(t.Context(), "orders", "billing"); err != nil || state.Members != 2 {
				t.Errorf("got %+v, %v, want two members", state, err)
			}
			other.Close()
			b.Close()
			b = subscribe(t, tr)
			for i := 1; i < n; i++ {
				b.next(fmt.Sprint("a", i)).Ack()
			}
			awaitLag(t, tr, 0)

			must(t, ordersStream(t, tr).api.Purge(t.Context()))
			publish(t, tr, "b1")
			b.next("b1").Ack()
			awaitLag(t, tr, 0)
			b.Close()
			must(t, tr.js.DeleteKeyValue(t.Context(), overflowName))
			wantWaiting(t, tr) // the positions are on disk again
		})
	}
}

func TestGroupWithoutAnOverflowSaysWhyAndGoesOnWhenThereIsRoom(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, limited("max_file: 8KB, max_mem: 0")).settings())
	e := tr.entry("orders", "billing")
	round := func() error {
		for {
			g, err := e.load(t.Context(), tr.settings.Create)
			if err == nil {
				g.Partitions = make([]slot, maxPartitions) // larger than the room that a message leaves
				err = e.store(t.Context(), g)
			}
			if err != errConflict { //nolint:errorlint // only the plain one asks for another load
				return err
			}
		}
	}
	must(t, round())
	fillStorage(tr)
	says(t, round(), "storage is full", overflowName)
	must(t, ordersStream(t, tr).api.Purge(t.Context()))
	must(t, round())
}

// losesEnd returns a server whose stream has lost a2 and a3, which the group billing has handled.
func losesEnd(t *testing.T) *server {
	srv := newServer(t, "")
	files, backup := filepath.Join(srv.dir, "jetstream", "$G", "streams", "seambus_orders"), t.TempDir()
	tr := open(t, srv.settings())
	publish(t, tr, "a1")
	tr.Close()
	must(t, srv.process.Process.Signal(os.Interrupt))
	srv.process.Wait()
	must(t, os.CopyFS(backup, os.DirFS(files)))
	srv.start("")

	tr = open(t, srv.settings())
	publish(t, tr, "a2", "a3")
	b := subscribe(t, tr)
	for range 3 {
		b.next("a").Ack()
	}
	awaitLag(t, tr, 0)
	tr.Close()
	srv.kill()
	must(t, os.RemoveAll(files))
	must(t, os.CopyFS(files, os.DirFS(backup)))
	srv.start("")
	return srv
}

func TestStreamThatLostItsEndAndWasFilledAgainIsReadAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ids    []string
		change func(*group)
	}{
		"to the same length":    {[]string{"a4", "a5"}, func(*group) {}},
		"further":               {[]string{"a4", "a5", "a6"}, func(*group) {}},
		"with an entry of v0.3": {[]string{"a4", "a5", "a6"}, func(g *group) { g.Stream.LastTime = time.Time{} }},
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
			awaitLoss(t, tr, "lost its end")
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
	taken, err := s.consumer(t.Context(), jetstream.ConsumerConfig{})
	must(t, err)
	subscribe(t, tr).Close()
	taken.close()
	subscribe(t, tr)
	awaitLoss(t, tr, "lost its end")
}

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
	if got := tr.Incidents(); slices.ContainsFunc(got, func(i transport.Incident) bool { return i.Kind == transport.Loss }) {
		t.Errorf("got incidents %v", got)
	}
}
