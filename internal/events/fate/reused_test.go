package fate_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/fate"
)

func TestAnotherEventWithAnAppliedIDIsToldFromACopy(t *testing.T) {
	t.Parallel()
	const week, ofSaga = 7 * 24 * time.Hour, "0f8fad5b-d9cb-869f-a165-70867728950e"
	now := time.Now()
	for name, c := range map[string]struct {
		id                string
		applied, recorded int64
		later             time.Duration
		want              fate.State
	}{
		"different content":                 {"7-placed", 1, 2, time.Millisecond, fate.Missing},
		"other content after the retention": {"7-placed", 1, 2, week, fate.Missing},
		"same content":                      {"7-placed", 1, 1, time.Hour, fate.Applied},
		"id of an earlier release":          {"7-placed", 0, 2, time.Hour, fate.Unknown},
		"encrypted":                         {"7-placed", 0, 0, time.Hour, fate.Unknown},
		"encrypted, clocks differ":          {"7-placed", 0, 0, 30 * time.Second, fate.Applied},
		"encrypted, after the retention":    {"7-placed", 0, 0, week, fate.Applied},
		"encrypted, of a saga":              {ofSaga, 0, 0, time.Hour, fate.Applied},
	} {
		reuse := &fate.Reuse{ID: c.id, Handled: now.Add(-c.later), Applied: c.applied, Recorded: c.recorded, Retention: week}
		f := &fate.Facts{Event: fate.Event{Row: "published", Recorded: now}, Group: new(fate.Group), Record: fate.RecordApplied, Reuse: reuse}
		if got := fate.Of(f); got.State != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

func TestOnlyADerivedIDMakesOtherContentACopy(t *testing.T) {
	t.Parallel()
	const hashed = "0f8fad5b-d9cb-869f-a165-70867728950e"
	for name, c := range map[string]struct {
		id, key        string
		followUp, twin bool
		want           string
	}{
		"follow-up event":            {id: hashed, key: "a", followUp: true, want: fate.KindChanged},
		"schedule on two outboxes":   {id: hashed, key: "a", twin: true, want: fate.KindReused},
		"schedule with two keys":     {id: hashed, key: "b", twin: true, want: fate.KindReused},
		"derived from a counter":     {id: hashed, key: "a", want: fate.KindReused},
		"follow-up with its counter": {id: "invoice-7", key: "a", followUp: true, want: fate.KindReused},
	} {
		reuse := &fate.Reuse{ID: c.id, Key: "a", Applied: 1, Recorded: 2, FollowUp: c.followUp}
		e := fate.Event{Row: "published", Key: c.key, Recorded: time.Now(), Twin: c.twin}
		if got := fate.Of(&fate.Facts{Event: e, Group: new(fate.Group), Record: fate.RecordApplied, Reuse: reuse}); got.Kind != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
