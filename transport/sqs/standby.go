package sqs

import "context"

// standBy receives nothing until ctx ends, and returns the messages that wait. The members of a queue cannot
// see each other. If all of them are on standby, none receives these messages, so a redrive policy counts
// only the receive after the outage.
func (s *source) standBy(ctx context.Context) {
	s.setStandby(true)
	defer s.setStandby(false)
	s.sub.ReturnWaiting(ctx, s.returnWaiting)
}

func (s *source) setStandby(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.standby = on
	s.room.Broadcast()
}
