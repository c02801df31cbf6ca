package simulation

import (
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/systest/model"
)

// With two features an event can end without a record in the inbox. With filter, a middleware of each service drops
// the events whose script says so. With dead-letter-topic, the services that hold no keys publish their dead letters.

// needRecords has the features that no plan with one of these two or with unordered has. They need verify, which
// takes an event without a record for lost, and cannot look into a Pub/Sub.
var needRecords = []string{"verify", "lost-messages", "consumer-restore", "producer-restore"}

// drawLimiting draws the features that rule out others. It returns them, and what they rule out.
func drawLimiting(d dice, without []string) (with, ruledOut []string) {
	for _, name := range []string{"unordered", "filter", "dead-letter-topic"} {
		if d.chance(14) && !slices.Contains(without, name) {
			with = append(with, name)
		}
	}
	if slices.Contains(with, "unordered") {
		return with, slices.Concat(needRecords, needOrder)
	}
	return with, needRecords
}

// filter is a middleware that drops events.
func (p *process) filter(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		b := bodyIn(msg)
		if !b.Script.Filtered {
			return next(msg)
		}
		p.noteExit(b.ID, model.Filtered)
		return nil, nil
	}
}

func (p *process) noteExit(id string, s model.Status) {
	fact := model.Exit{At: p.world.now(), Group: p.service.Name, ID: id, Status: s}
	p.world.note(func(h *model.History) { h.Exits = append(h.Exits, fact) })
}

// letterTopic is the publisher of a process for its dead letters.
type letterTopic struct{ p *process }

func (t letterTopic) Publish(_ string, msgs ...*message.Message) error {
	if t.p.dead.Load() {
		return errDead
	}
	for _, msg := range msgs {
		t.p.noteExit(msg.UUID, model.Published)
	}
	return nil
}

func (letterTopic) Close() error { return nil }
