package cli

import (
	"context"
	"slices"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/transport"
)

// Transports cannot list names, and some answer for any group or topic. So an answer counts only if it
// differs from that for these names, which do not exist.
const (
	noGroup = "seambus-no-group"
	noTopic = "seambus-no-topic"
)

// askBrokers adds the wanted names that a broker knows. A broker that cannot be asked adds none, because
// most commands work without its variables.
func (l *lookup) askBrokers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for _, s := range l.loaded {
		if l.done() {
			return
		}
		t, closeIt, err := openToRead(ctx, s.file, l.own)
		if err != nil {
			continue
		}
		l.closeLater(closeIt)
		for _, topic := range l.missing(kindTopic) {
			exists, certain := hasTopic(ctx, t, topic)
			if exists {
				l.known.add(topic, "")
			}
			l.noSuchTopic = l.noSuchTopic || certain && !exists
		}
		for _, group := range l.missing(kindGroup) {
			if slices.Contains(together.Each(l.known.sorted(kindTopic), func(topic string) bool { return hasGroup(ctx, t, topic, group) }), true) {
				l.known.add("", group)
			}
		}
	}
}

// hasTopic asks a broker for a topic. The answer is not certain if the broker has only the queues of groups.
func hasTopic(ctx context.Context, t transport.Transport, topic string) (exists, certain bool) {
	t = broker.Of(t).For(topic)
	if tells, err := system.LacksTopic(ctx, t, noTopic); !tells || err != nil {
		return false, false
	}
	missing, err := system.LacksTopic(ctx, t, topic)
	return !missing && err == nil, err == nil
}

// hasGroup reports whether a broker has a queue, a member or a position of a group.
func hasGroup(ctx context.Context, t transport.Transport, topic, group string) bool {
	if part, err := broker.Of(t).FindMissing(ctx, topic, group); part != "" || err != nil {
		return false
	}
	if part, err := broker.Of(t).FindMissing(ctx, topic, noGroup); part != "" && err == nil {
		return true
	}
	none, noneErr := broker.Of(t).Inspect(ctx, topic, noGroup) // first, because new events raise the lag
	state, err := broker.Of(t).Inspect(ctx, topic, group)
	return err == nil && (state.Members > max(none.Members, 0) || noneErr == nil && state.Lag < none.Lag)
}
