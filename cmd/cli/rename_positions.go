package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/newgroup"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// This file makes a renamed group continue where its old name stopped.

// positionPlan is what a rename does with the group's position on one topic. The zero value means
// that the broker was not asked.
type positionPlan struct {
	copies     bool  // the old name has a position, and the transport can copy it
	err        error // why the position cannot be read or copied
	newMembers int   // of the new name
	// ifNotCopied says why there is nothing to copy, although the broker keeps a log.
	ifNotCopied string
	// oldest is the time of the oldest event that the new name receives without a copy. It is zero
	// if that is unknown.
	oldest time.Time
}

func planPosition(ctx context.Context, t broker.Transport, topic string, o inboxstore.Rename) (p positionPlan) {
	if t = t.For(topic); !newgroup.Applies(t) {
		return p
	}
	asked := time.Now()
	state, err := t.Inspect(ctx, topic, o.To)
	switch {
	case err != nil:
		if part, findErr := t.FindMissing(ctx, topic, o.To); part != "" && findErr == nil { // the topic was deleted
			return positionPlan{oldest: asked}
		}
		return positionPlan{err: err}
	case state.Lag == 0 || state.Oldest >= 0:
		p.oldest = asked.Add(-max(state.Oldest, 0))
	}
	p.newMembers = state.Members
	copier := t.Copier(topic)
	if copier == nil {
		p.ifNotCopied = "the " + t.Capabilities().Name + " transport cannot copy it"
	} else if p.copies, p.err = copier.HasPosition(ctx, topic, o.From); !p.copies {
		p.ifNotCopied = "the broker has no position for " + o.From
	}
	return p
}

// copyPositions records failures in the plans, so that judge decides whether the rename continues.
func (r *rename) copyPositions(ctx context.Context, t broker.Transport) {
	for topic, p := range r.positions {
		if !p.copies {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		if p.err = t.Copier(topic).CopyPosition(ctx, topic, r.order.From, r.order.To); p.err != nil {
			p.copies = false
			r.positions[topic] = p
		}
		cancel()
	}
}

// notCopied returns why the position on a topic is not copied. It is empty if the position is
// copied, or if the new name receives no earlier events in any case.
func (r *rename) notCopied(from *inboxstore.GroupRecords, topic string) string {
	switch p, stored := r.positions[topic], from.Origins[topic].Broker; {
	case r.cfg == nil && (stored == "" || newgroup.KeepsLog(stored)):
		return "the broker is unknown without --config"
	case p.err != nil:
		return p.err.Error()
	default:
		return p.ifNotCopied
	}
}

// positionRefusals returns a refusal if the new name is running, and for each topic on which it
// would handle events that the old name skipped with begin_with: new.
func (r *rename) positionRefusals(from *inboxstore.GroupRecords, topics []string) (all []string) {
	o := r.order
	for _, topic := range topics {
		p, began, why := r.positions[topic], from.Origins[topic].Beginning, r.notCopied(from, topic)
		if p.newMembers > 0 {
			all = append(all, fmt.Sprintf("%s is already consuming %s: stop its processes, or choose a name that no other service uses", o.To, topic))
		}
		retired := r.cfg != nil && slices.Contains(r.cfg.Retired, topic+"/"+o.To)
		if why == "" || began.IsZero() || !p.oldest.Before(began) || retired {
			continue
		}
		remedy := fmt.Sprintf("set the position of %s with the broker's tools, or wait until the broker has deleted those events, "+
			"or list %s/%[1]s under retired if the group no longer reads the topic", o.To, topic)
		if r.cfg == nil {
			remedy = "pass the service's config file with --config"
		} else if p.err != nil {
			remedy = "fix that error, and rerun the command"
		}
		all = append(all, fmt.Sprintf("%s would handle the events of %s from before %s, which %s skipped, because the position cannot be copied (%s): %s",
			o.To, topic, began.UTC().Format(time.RFC3339), o.From, why, remedy))
	}
	return all
}

// positionFailure returns an error if a broker has failed to read or copy a position.
func (r *rename) positionFailure(topics []string) error {
	for _, topic := range topics {
		if err := r.positions[topic].err; err != nil {
			return fmt.Errorf("%w: its position on %s cannot be copied (%w): fix that error and rerun the command, or add --force to rename it without the position",
				errNotRenamed, topic, err)
		}
	}
	return nil
}

func (r *rename) positionNotes(from *inboxstore.GroupRecords, topics []string) (all []string) {
	o := r.order
	var copied []string
	for _, topic := range topics {
		if r.positions[topic].copies {
			copied = append(copied, topic)
		} else if why := r.notCopied(from, topic); why != "" {
			all = append(all, fmt.Sprintf("The position on %s is not copied (%s). Unless %s has its own position, it starts with the oldest event that the broker "+
				"retains for it, and skips only the events whose IDs are still in the inbox.", topic, why, o.To))
		}
	}
	if copied != nil {
		all = append(all, fmt.Sprintf("The rename copies the position on the broker, so %s continues where %s stopped on: %s.", o.To, o.From, strings.Join(copied, ", ")))
	}
	return all
}
