package bustest

import (
	"cmp"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/wiring"
)

// logged is a published message in a run of [EveryOrder].
type logged struct {
	Entry

	msg    *message.Message
	number int      // among the messages of its topic and type, from 1
	groups []string // that have a delivery of it
}

// delivery is a message for one group.
type delivery struct {
	*logged
	name

	ignored     bool
	sent        bool
	acks, nacks int // of its id when it was sent, because a duplicate has the same id
}

// name identifies a delivery in all runs. Ids and keys may be random.
type name struct {
	group, topic, typ string
	nth               int
}

func (d *delivery) place() place { return place{topic: d.Topic, group: d.group, id: d.msg.UUID} }

func (d *delivery) String() string {
	return Entry{Topic: d.Topic, Type: d.Type, Key: d.Key, Group: d.group}.String()
}

// deliveries has all deliveries of a run. Those of one group and topic are in the order of publishing.
type deliveries struct {
	all     []*delivery
	counted map[name]int // messages, by topic and type
}

// add creates the missing deliveries. groups has the groups of each topic.
func (ds *deliveries) add(log []*logged, recorded []Entry, groups map[string][]string, subs []wiring.Subscription) {
	ds.number(log, recorded)
	for _, m := range log {
		for _, group := range groups[m.Topic] {
			if slices.Contains(m.groups, group) {
				continue
			}
			ignored := slices.ContainsFunc(subs, func(s wiring.Subscription) bool {
				return s.Topic == m.Topic && s.Group == group && slices.Contains(s.Ignored, m.Type)
			})
			m.groups = append(m.groups, group)
			ds.all = append(ds.all, &delivery{logged: m, name: name{group, m.Topic, m.Type, m.number}, ignored: ignored})
		}
	}
}

// number numbers new messages in the order of the outboxes, because a relay publishes different keys in
// any order.
func (ds *deliveries) number(log []*logged, recorded []Entry) {
	row := make(map[place]int, len(recorded))
	for i, e := range recorded {
		row[e.place()] = i + 1
	}
	if ds.counted == nil {
		ds.counted = make(map[name]int)
	}
	for _, m := range slices.SortedStableFunc(slices.Values(log), func(a, b *logged) int { return row[a.place()] - row[b.place()] }) {
		if kind := (name{topic: m.Topic, typ: m.Type}); m.number == 0 {
			ds.counted[kind]++
			m.number = ds.counted[kind]
		}
	}
}

// next returns the deliveries that may be sent now, sorted by name: the first unfinished one of each lane,
// unless it was sent already or a saga would keep it back.
func (ds *deliveries) next(unordered bool, finished func(*delivery) bool) (next []*delivery) {
	var first []*delivery
	busy := make(map[place]bool)
	for _, d := range ds.all {
		lane := place{topic: d.Topic, group: d.group, key: d.Key}
		if busy[lane] || d.sent && finished(d) {
			continue
		}
		busy[lane] = d.Key != "" && !unordered
		first = append(first, d)
	}
	for _, d := range first {
		if !d.sent && !d.waitsInSaga(first) {
			next = append(next, d)
		}
	}
	slices.SortFunc(next, func(a, b *delivery) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.typ, b.typ), cmp.Compare(a.nth, b.nth), cmp.Compare(a.group, b.group))
	})
	return next
}
