package main

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

var Videos = event.NewTopic("videos", PollDue{})

// PollDue asks whether a provider has converted a video. It has no EventID, because it is recorded again.
type PollDue struct {
	Video string
	Until time.Time
}

func (PollDue) EventType() string      { return "video.poll_due" }
func (e PollDue) PartitionKey() string { return e.Video }

// Poller waits for videos. Ask returns an empty address while the video is not ready.
type Poller struct {
	Outbox *outbox.Outbox
	Ask    func(ctx context.Context, e PollDue) (address string, err error)
}

func (p Poller) Register(b *bus.Bus) {
	bus.Subscribe(b, Videos, "poller", bus.Call(p.Ask, p.store))
}

func (p Poller) store(ctx context.Context, e PollDue, address string) error {
	switch {
	case address != "":
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO videos VALUES ($1, $2) ON CONFLICT DO NOTHING`, e.Video, address)
		return err
	case time.Now().After(e.Until):
		return bus.Permanent(errors.New("the video was not ready in time"))
	default:
		return p.Outbox.RecordAt(ctx, inbox.Tx(ctx), Videos, time.Now().Add(2*time.Minute), e)
	}
}
