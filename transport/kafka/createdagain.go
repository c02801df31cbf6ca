package kafka

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicGone stops fetching a topic whose id the broker does not know. The client would otherwise
// repeat the request without a pause, and forever.
func (m *member) topicGone(topic string, id [16]byte) {
	if st := m.subscribed(topic); st != nil {
		m.client.PauseFetchTopics(topic)
		st.unknownID.Store(&id)
	}
}

// follow continues with an existing topic after topicGone. If the topic was created again, the
// member forgets all about the old one.
func (st *stream) follow(info *topicInfo) {
	m := st.member
	unknown := st.unknownID.Swap(nil)
	if unknown != nil {
		defer m.client.ResumeFetchTopics(st.topic)
	}
	switch {
	case st.info.Load().id != info.id:
		m.lost(st.topic, errCreatedAgain)
		st.restart(info)
	case unknown != nil && *unknown != noID && *unknown == info.formerID: // the client has asked a broker that was behind
		st.restart(info)
	}
}

// Before Kafka 4.2 a commit has only the name of its topic. A late commit for a deleted topic then
// counts for the new one, and the group would skip its first records. So each commit has the topic's
// id in its metadata. It also has the cluster's id, because offsets that were copied to another
// cluster are valid there.

const stampWord = "seambus "

func (i *topicInfo) stampPrefix() string { return stampWord + i.cluster + " " }

func (i *topicInfo) stamp() string { return fmt.Sprintf("%s%x", i.stampPrefix(), i.id) }

// outdates reports whether a commit with this metadata belongs to another topic of the same name.
func (i *topicInfo) outdates(metadata *string) bool {
	if i.id == noID || metadata == nil {
		return false
	}
	_, stamp := cutStandby(*metadata)
	return strings.HasPrefix(stamp, i.stampPrefix()) && stamp != i.stamp()
}

// onOffsetsFetched marks the assignments whose commit belongs to a deleted topic.
func (m *member) onOffsetsFetched(_ context.Context, _ *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if a := m.assignment(t.Topic, p.Partition); a != nil {
				a.outdated.Store(a.info.outdates(p.Metadata))
			}
		}
	}
	return nil
}

// startOffsets runs after onOffsetsFetched. It decides where each new assignment begins.
func (m *member) startOffsets(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	for topic, parts := range offsets {
		for number := range parts {
			a := m.assignment(topic, number)
			if a == nil {
				continue
			}
			if a.outdated.Load() {
				parts[number] = kgo.NewOffset().AtStart()
				m.lost(topic, fmt.Errorf("partition %d: %w", number, errCreatedAgain))
			}
			a.startAt(parts[number].EpochOffset())
		}
	}
	return offsets, nil
}
