//go:build unix

package nats

import (
	"cmp"
	"testing"

	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/transport"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
	backlogtest.Run(t, func(t *testing.T, partitions, maxWaiting int) (string, transport.Transport) {
		s := newServer(t, "").settings()
		s.Create.Partitions, s.MaxWaiting = partitions, cmp.Or(maxWaiting, s.MaxWaiting)
		return "documents", open(t, s)
	})
}
