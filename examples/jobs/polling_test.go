package main

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
)

func TestPollingUsesNoAttemptsAndEndsAtItsLimit(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, k *bustest.Kit) {
		Poller{k.Outbox(), func(context.Context, PollDue) (string, error) { return "", nil }}.Register(k.Bus())
		k.Start()
		k.Record(Videos, PollDue{"7", time.Now().Add(29 * time.Minute)})
		k.Advance(29 * time.Minute)
		k.DeadLettered().Want(0)
		k.Advance(5 * time.Minute)
		k.Handled().Want(15)
		k.DeadLettered().Want(1)
	})
}
