package sagastore

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/seambus/seambus/event"
)

// Status says how far an instance is.
type Status string

// An instance passes these in this order.
const (
	Waiting  Status = "waiting" // no event has started the instance yet
	Open     Status = "open"
	Finished Status = "finished"
)

// Instance is one row.
type Instance struct {
	Details

	Saga, ID string
	Status   Status
	State    []byte // JSON, or the text of a [Sealed]; null while the instance is waiting
	// After Due a finished instance is deleted, and any other one is overdue. [Writer.Lock] does not
	// read the times.
	Created, Updated, Due time.Time
}

// Details is what an instance keeps beside the user's state.
type Details struct {
	Deadlines map[string]Deadline `json:"deadlines,omitempty"`
	Early     []Early             `json:"early,omitempty"`
	Skipped   []Skipped           `json:"skipped,omitempty"`
	Recorded  *Recorded           `json:"recorded,omitempty"`
	// Expiry is how long a waiting instance stays after its last event. A row without it stays forever.
	Expiry time.Duration `json:"expiry,omitempty"`
}

// Recorded is what the ids of an instance's events are derived from.
type Recorded struct {
	Seed string `json:"seed"`
	// Counts says how often each content was recorded with this seed.
	Counts map[string]int `json:"counts,omitempty"`
}

// DeadlineType is the type of a deadline's event.
const DeadlineType = "seambus.saga.deadline"

// Deadline is a deadline that is set. Only a scheduled event with this token is valid.
type Deadline struct {
	At    time.Time `json:"at"`
	Token string    `json:"token"`
	// These come from the event that has set the deadline. Its step needs them if it runs before its own
	// event arrives.
	Cause       string `json:"cause,omitempty"`
	Correlation string `json:"correlation,omitempty"`
	Baggage     string `json:"baggage,omitempty"`

	WatermillCorrelation string `json:"watermillCorrelation,omitempty"`
	// Headers contains the event's propagated headers.
	Headers map[string]string `json:"headers,omitempty"`
}

// Early is an event that waits for the start of its instance. If it was recorded after a deadline that
// the start has set, it then waits for that deadline.
type Early struct {
	Topic    string          `json:"topic"`
	Envelope *event.Envelope `json:"envelope"`
}

// Skipped records an event for which no step was called.
type Skipped struct {
	Topic   string    `json:"topic"`
	Type    string    `json:"type"`
	EventID string    `json:"eventId"`
	Reason  string    `json:"reason"`
	At      time.Time `json:"at"`
}

// content are the columns that a step reads.
const content = `status, state, details`

// scan reads the columns of content, and then more.
func (i *Instance) scan(scan func(...any) error, more ...any) error {
	var details []byte
	if err := scan(append([]any{(*string)(&i.Status), &i.State, &details}, more...)...); err != nil {
		return err
	}
	if err := json.Unmarshal(details, &i.Details); err != nil { //nolint:musttag // the names of Envelope's fields are released API
		return fmt.Errorf("read the column details: %w", err)
	}
	return nil
}
