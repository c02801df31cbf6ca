package kafka

import "log/slog"

// If the client learns from a commit or a join that the group has removed it, it joins under a new id
// and does not call onLost. It continues with the partitions that it gets back, although other
// members may have handled their records meanwhile.

// keptAfterExpulsion returns the streams that have assignments from before a change of the member's
// id. Only onAssigned calls it.
func (m *member) keptAfterExpulsion() map[*stream]bool {
	id, _ := m.client.GroupMetadata()
	if id == m.id {
		return nil
	}
	m.mu.Lock()
	m.id = id
	m.mu.Unlock()
	kept := make(map[*stream]bool)
	for _, a := range m.assignments(nil) {
		kept[a.stream] = true
	}
	return kept
}

// lose cancels the handlers of a stream, and has it restarted. A callback of the client cannot do
// that itself, because the group's lock may be held by a call that waits for the callback.
func (st *stream) lose() {
	m := st.member
	m.log(slog.LevelWarn, "partitions lost", slog.String("topic", st.topic))
	st.revoke()
	go st.restart(nil) // close holds the group's lock, so this ends before it or does nothing
}

// restart makes the client forget a topic, and read it again from the group's commits. If info is not
// nil, it describes the topic from now on.
func (st *stream) restart(info *topicInfo) {
	m := st.member
	unlock, err := m.transport.lockGroup(m.ctx, m.group)
	if err != nil {
		return
	}
	defer unlock()
	if m.subscribed(st.topic) != st {
		return
	}
	st.revoke() // before the purge, whose rebalance would commit the old offsets
	m.client.PurgeTopicsFromClient(st.topic)
	if info != nil {
		st.info.Store(info)
	}
	m.client.AddConsumeTopics(st.topic)
}

func (st *stream) revoke() {
	for _, a := range st.assignments() {
		a.retire()
		a.revoke()
	}
}
