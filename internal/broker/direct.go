package broker

// DirectSender is a transport that sends a topic either directly to the queue of its only group, or through
// a fan-out. After a switch to the fan-out, that group receives nothing until its queue is subscribed.
// After a rollback, the other groups receive nothing. The transport has no storage, so the relay remembers
// the queues for it.
type DirectSender interface {
	// DirectQueue identifies the queue or the fan-out to which messages of topic were sent. It returns ""
	// if no queue needs the topic.
	DirectQueue(topic string) string
	// AwaitQueue makes Publish refuse a topic while a switch to or from the fan-out would bypass
	// one of these queues.
	AwaitQueue(topic, queue string)
}

// DirectSender returns the transport of a topic if it is a [DirectSender], or nil. replaced is true if the
// topic's route leaves another transport, so that an earlier queue is no longer needed.
func (t Transport) DirectSender(topic string) (s DirectSender, replaced bool) {
	s, _ = t.For(topic).given.(DirectSender)
	if r := t.Routes(); r != nil {
		replaced = r.Route(topic).From != "" || r.Route(topic).Force
	}
	return s, replaced
}
