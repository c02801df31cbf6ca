package nats

import (
	"context"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// scanIdle is short so that a scan soon asks again if a node does not know its consumer yet.
	scanIdle = 50 * time.Millisecond
	// scanTries is how many consumers may fail in one scan.
	scanTries = 3
)

// ends says where the subjects of a stream end.
type ends struct {
	last    map[string]uint64 // no subject has another message after its own number and up to through
	through uint64
}

// ends finds the last message of each subject, as of the time when s was read or later.
//
// A consumer that sends nothing proves nothing, because its node may lag behind the leader. This one
// sends the last message of each subject. The highest of them shows how far its node has come.
func (s *stream) ends(ctx context.Context) (found ends, err error) {
	if s.State.Msgs == 0 {
		return ends{through: s.State.LastSeq}, nil
	}
	for range scanTries {
		if found, err = s.readEnds(ctx); err == nil || ctx.Err() != nil {
			break
		}
	}
	return found, err
}

func (s *stream) readEnds(ctx context.Context) (ends, error) {
	c := s.cursor(s.subjects, 1, len(s.subjects), scanIdle)
	c.config.DeliverPolicy = jetstream.DeliverLastPerSubjectPolicy
	c.config.HeadersOnly = true
	defer c.close()
	found := ends{last: make(map[string]uint64)}
	for received := 0; ; {
		msg, err := c.next(ctx, max(c.seq, s.State.LastSeq))
		if err != nil {
			return ends{}, err
		}
		if msg == nil {
			continue
		}
		received++
		found.last[msg.Subject] = msg.Sequence
		found.through = msg.Sequence
		// New messages follow the last ones, so pending may never be zero.
		complete := msg.pending == 0 || received >= len(s.subjects)
		if complete && (msg.Sequence >= s.State.LastSeq || s.hasGaps()) {
			return found, nil
		}
	}
}

// hasGaps reports whether an operator has deleted single messages. The last one may be among them.
func (s *stream) hasGaps() bool { return s.State.Msgs != s.State.LastSeq+1-s.State.FirstSeq }

// lastOf returns the sequence number of the last message of subjects, or zero.
func (s *stream) lastOf(ctx context.Context, subjects []string) (last uint64, err error) {
	if len(subjects) == len(s.subjects) && s.State.Msgs > 0 && !s.hasGaps() {
		return s.State.LastSeq, nil
	}
	if s.knownEnds == nil {
		found, err := s.ends(ctx)
		if err != nil {
			return 0, err
		}
		s.knownEnds = &found
	}
	for _, subject := range subjects {
		last = max(last, s.knownEnds.last[subject])
	}
	return last, nil
}

// scan passes the messages of subjects from seq on to more, without their payloads. It ends when more
// returns false, or after the messages that the stream had when s was read. It fetches batch messages
// at a time. It is not safe for concurrent use.
func (s *stream) scan(ctx context.Context, subjects []string, seq uint64, batch int, more func(*fetched) bool) error {
	c := s.cursor(subjects, seq, batch, scanIdle)
	c.config.HeadersOnly = true
	defer c.close()
	for failures := 0; c.seq <= s.State.LastSeq; {
		last, err := s.lastOf(ctx, subjects)
		if err != nil || c.seq > last {
			return err
		}
		msg, err := c.next(ctx, last)
		if err != nil {
			s.knownEnds = nil // retention may have removed the message
			failures++
			if failures == scanTries || ctx.Err() != nil {
				return err
			}
		} else if msg != nil && !more(msg) {
			break
		}
	}
	return nil
}

// first returns the first message from seq on, without its payload, or nil.
func (s *stream) first(ctx context.Context, seq uint64) (first *fetched, err error) {
	err = s.scan(ctx, s.subjects, seq, 1, func(msg *fetched) bool {
		first = msg
		return false
	})
	return first, err
}
