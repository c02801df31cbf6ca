//go:build unix

package nats

import (
	"fmt"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
)

// limited returns the configuration of a server whose only account has these limits.
func limited(limits string) string {
	return "accounts {shop {jetstream {" + limits + "}, users: [{user: shop, password: shop}]}}, no_auth_user: shop"
}

// fillStorage publishes a0, a1 and so on until the server refuses one, and returns their number.
func fillStorage(tr *natsTransport) (n int) {
	for tr.Publisher().Publish("orders", keyed("a", fmt.Sprint("a", n))) == nil {
		n++
	}
	return n
}

func awaitLag(t *testing.T, tr *natsTransport, want int) {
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
			if err != errConflict {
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
