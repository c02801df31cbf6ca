//go:build unix

package nats

import (
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// While a member is away, the others may take its partitions in the overflow. When it returns and the
// storage has room again, it must not continue from the bucket, where they are still its own.
func TestMemberThatWasAwayFindsTheOwnersInTheOverflow(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, limited("max_file: 8KB")).settings())
	tr.settings.Lease = time.Nanosecond // it ends between any two rounds
	take := func(e *entry, owner string) (before string) {
		for {
			g, err := e.load(t.Context(), tr.settings.Create)
			must(t, err)
			if len(g.Partitions) == 0 {
				g.Partitions = make([]slot, maxPartitions) // larger than the room that a message leaves
			}
			before = g.Partitions[0].Owner
			g.Partitions[0].Owner = owner
			if err = e.store(t.Context(), g); !errors.Is(err, errConflict) {
				must(t, err)
				return before
			}
		}
	}
	away, other := tr.entry("orders", "billing"), tr.entry("orders", "billing")
	take(away, "away")
	fillStorage(tr)
	take(other, "other")
	if other.full == nil {
		t.Fatal("the group has not moved to the overflow")
	}
	must(t, ordersStream(t, tr).api.Purge(t.Context()))
	if got := take(away, "away"); got != "other" {
		t.Errorf("the owner is %q, want other", got)
	}
}

func TestOverflowThatCannotBeReadDoesNotCountAsEmpty(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	subscribe(t, tr).Close()
	overflow, err := tr.bucket(t.Context(), overflowName, tr.settings.Create)
	must(t, err)
	e := tr.entry("orders", "billing")
	_, err = overflow.PutString(t.Context(), e.key, `{"members": "in another format"}`)
	must(t, err)
	await.That(t, "an error", func() bool { // an overflow that answers late counts as away
		_, err = e.load(t.Context(), nil)
		return err != nil
	})
	says(t, err, overflowName)
}
