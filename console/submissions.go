package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"
)

const (
	// maxSubmissions is how many submitted forms the console remembers.
	maxSubmissions = 1000
	// submitTimeout limits a change, which continues after the browser has disconnected.
	submitTimeout = time.Minute
)

// submissions makes forms idempotent. Each rendered form contains a random token, and a repeated
// submission, such as a double click, is redirected to the result of the first one.
type submissions struct {
	mu     sync.Mutex
	byKey  map[submissionKey]*submission
	recent []submissionKey // oldest first
}

// submissionKey is a digest of the user, the path and all fields of a form, including its token.
type submissionKey [sha256.Size]byte

type submission struct {
	turn     chan struct{} // contains an element while a request applies the change
	location string        // of the result page; empty until the change has succeeded
}

// once applies the change of a form, unless an identical submission has already succeeded.
func (s *submissions) once(q *request, change func(*request) error) error {
	if q.PostFormValue("submission") == "" { // not one of the console's forms
		return change(q)
	}
	sub := s.of(sha256.Sum256(fmt.Appendf(nil, "%q %q %s", q.user.Name, q.URL.Path, q.Form.Encode())))
	select {
	case sub.turn <- struct{}{}:
		defer func() { <-sub.turn }()
	case <-q.Context().Done():
		return q.Context().Err()
	}
	if sub.location != "" {
		return q.redirect(sub.location)
	}
	// The second click cancels the first request, possibly during its commit.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.Context()), submitTimeout)
	defer cancel()
	detached := *q
	detached.Request = q.WithContext(ctx)
	err := change(&detached)
	sub.location = q.w.Header().Get("Location")
	return err
}

func (s *submissions) of(key submissionKey) *submission {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey[key] == nil {
		if len(s.recent) == maxSubmissions {
			delete(s.byKey, s.recent[0])
			s.recent = s.recent[1:]
		}
		s.byKey[key], s.recent = &submission{turn: make(chan struct{}, 1)}, append(s.recent, key)
	}
	return s.byKey[key]
}
