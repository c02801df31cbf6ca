package fate

import (
	"testing"
	"time"
)

// The commands' table test has each state. This one has the cases in which a wrong answer would let a
// repair apply an event twice, or an erasure lose work.
func TestAnswersForAPublishedEventWithoutARecord(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	ago := func(hours int) time.Time { return now.Add(-time.Duration(hours) * time.Hour) }
	ignored := func(sure, until int) map[string]Type {
		return map[string]Type{"": {Sure: ago(sure), Until: ago(until)}}
	}
	for name, c := range map[string]struct {
		change           func(*Facts)
		state            State
		open, repairable bool
	}{
		"lost":                        {func(*Facts) {}, Missing, true, true},
		"the broker was not queried":  {func(f *Facts) { f.Broker = Broker{} }, Unknown, true, true},
		"paused":                      {func(f *Facts) { f.Broker, f.Group.Paused = Broker{}, ago(11) }, OnItsWay, true, false},
		"old":                         {func(f *Facts) { f.Group.Retention = time.Hour }, IDDeleted, false, false},
		"old, and perhaps waiting":    {func(f *Facts) { f.Group.KeptFrom, f.Broker = now, Broker{} }, IDDeleted, true, false},
		"old, and waiting":            {func(f *Facts) { f.Group.KeptFrom, f.Broker = now, Broker{Has: true} }, OnItsWay, true, false},
		"scheduled long ago":          {func(f *Facts) { f.Group.KeptFrom, f.Event.Published = ago(5), now }, Unknown, true, false},
		"before the group":            {func(f *Facts) { f.Group.Began = ago(5) }, BeforeGroup, false, false},
		"due after the group began":   {func(f *Facts) { f.Group.Began, f.Event.Published = ago(5), now }, Unknown, true, false},
		"the group has never run":     {func(f *Facts) { f.Group.Began = time.Time{} }, Unknown, true, false},
		"no outbox has it":            {func(f *Facts) { f.Event = Event{} }, Unknown, true, false},
		"tried":                       {func(f *Facts) { f.Record, f.Broker = RecordTrying, Broker{} }, Unknown, true, false},
		"tried, and in no outbox":     {func(f *Facts) { f.Record, f.Event, f.Broker = RecordTrying, Event{}, Broker{} }, Unknown, true, false},
		"tried, and on the broker":    {func(f *Facts) { f.Record, f.Event, f.Broker = RecordTrying, Event{}, Broker{Has: true} }, OnItsWay, true, false},
		"parked, and in no outbox":    {func(f *Facts) { f.Record, f.Event = "ready", Event{} }, OnItsWay, true, false},
		"ignored at that time":        {func(f *Facts) { f.Group.Types = ignored(5, 1) }, Ignored, false, false},
		"perhaps ignored":             {func(f *Facts) { f.Group.Types = ignored(11, 1) }, Unknown, true, true},
		"due after it was ignored":    {func(f *Facts) { f.Group.Types, f.Event.Published = ignored(5, 1), ago(2) }, Unknown, true, true},
		"erased, but the broker has":  {func(f *Facts) { f.Event.Erased, f.Broker = true, Broker{Has: true} }, Erased, true, false},
		"scheduled":                   {func(f *Facts) { f.Event = Event{Row: "scheduled", Due: ago(-1)} }, NotDue, true, false},
		"due":                         {func(f *Facts) { f.Event = Event{Row: "scheduled", Due: ago(1)} }, Unpublished, true, false},
		"retired":                     {func(f *Facts) { f.Group.Retired = true }, Retired, false, false},
		"retired, with a dead letter": {func(f *Facts) { f.Group.Retired, f.Record = true, "dead" }, Stored, true, false},
		"the group got an earlier one": {func(f *Facts) {
			f.Group.Began = now
			f.Group.Learn(&Event{Row: "published", Published: ago(11)}, false)
		}, Missing, true, true},
	} {
		f := &Facts{Event: Event{Row: "published", Recorded: ago(10), Published: ago(10)}, Group: &Group{Began: ago(20)}, Broker: Broker{Lacks: true}, Now: now}
		c.change(f)
		if a := Of(f); a.State != c.state || a.Open != c.open || a.Repairable != c.repairable || a.State == Unknown && a.Reason == "" {
			t.Errorf("%s: got %+v, want %s, open %t, repairable %t", name, a, c.state, c.open, c.repairable)
		}
	}
}
