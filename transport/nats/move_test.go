//go:build unix

package nats

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/movetest"
	"github.com/seambus/seambus/transport"
)

func TestMovesLetCallsFinish(t *testing.T) {
	t.Parallel()
	movetest.Each(t, func(t *testing.T, test movetest.Test) {
		s := newServer(t, "").settings()
		s.Create.Partitions = movetest.Partitions
		s.Lease = 20 * time.Second // it is also the grace of plain handlers
		test(t, "orders", func() transport.Transport { return open(t, s) })
	})
}
