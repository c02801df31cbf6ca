package transport

import "fmt"

// Reporter may be implemented by a [Transport] that notices stalls, losses or a change of order. A
// bus shows the incidents in its health and its metrics. The transport logs them itself.
type Reporter interface {
	// Incidents returns the stalls that still last, and the other incidents of the last hour. It
	// must not ask the broker, and must be safe for concurrent use.
	Incidents() []Incident
}

// IncidentKind says what an [Incident] means for the messages.
type IncidentKind string

// The kinds of incidents.
const (
	// Stall means that calls to the broker have not succeeded for more than 30 seconds.
	Stall IncidentKind = "stall"
	// Loss means that the broker no longer has messages that a group may not have handled.
	Loss IncidentKind = "loss"
	// Disorder means that messages of one key may have overtaken each other.
	Disorder IncidentKind = "disorder"
)

// Incident is a fault that a transport has noticed and could not prevent.
//
//nolint:errname // it is a report first; it is an error so that errors.As finds it in a bus.Problem
type Incident struct {
	Kind IncidentKind
	// Topic and Group are the names that the program uses. Group is empty for a publisher, and Topic
	// is empty if the incident concerns all topics.
	Topic, Group string
	// Err says what has happened, and when.
	Err error
}

func (i Incident) Error() string {
	text := string(i.Kind)
	if i.Topic != "" {
		text += fmt.Sprintf(": topic %q", i.Topic)
	}
	if i.Group != "" {
		text += fmt.Sprintf(": group %q", i.Group)
	}
	return fmt.Sprintf("%s: %v", text, i.Err)
}

// Unwrap returns Err.
func (i Incident) Unwrap() error { return i.Err }
