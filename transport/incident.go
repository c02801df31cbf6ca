package transport

import "fmt"

// Reporter is an optional interface for a [Transport] that detects stalls, message loss or
// reordering. A bus includes the incidents in its health and metrics. The transport is responsible
// for logging them.
type Reporter interface {
	// Incidents returns the ongoing stalls, and all other incidents of the last hour. It must not
	// contact the broker, and must be safe for concurrent use.
	Incidents() []Incident
}

// IncidentKind classifies an [Incident] by its effect on messages.
type IncidentKind string

// The kinds of incidents.
const (
	// Stall means that calls to the broker have not succeeded for more than 30 seconds.
	Stall IncidentKind = "stall"
	// Loss means that the broker no longer has messages that a group may not have handled.
	Loss IncidentKind = "loss"
	// Disorder means that messages with the same key may have been reordered.
	Disorder IncidentKind = "disorder"
)

// Incident is a fault that a transport detected but could not prevent.
//
//nolint:errname // it is a report first; it is an error so that errors.As finds it in a bus.Problem
type Incident struct {
	Kind IncidentKind
	// Topic and Group are the names used by the program, not by the broker. Group is empty for a
	// publisher, and Topic is empty if the incident affects all topics.
	Topic, Group string
	// Err describes what happened, and when.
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
