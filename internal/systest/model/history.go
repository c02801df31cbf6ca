// Package model checks the promises of Seambus. [Check] takes a [History] of facts that producers,
// handlers and operators can observe, and returns the violations. The package imports nothing from
// Seambus, reads no clock and runs nothing, so it can judge a simulation as well as real processes.
//
// Each promise has one file. To add a rule, add its facts to History, the rule to the file of its
// promise, and a history that breaks it to the tests.
package model

import "time"

// Time is the time since the start of a history. Zero means never. If one fact has caused another
// one, it must have the lower time.
type Time = time.Duration

// History is what has happened. Only Groups, Writes, and the Effects and Records of End are
// required. Rules about attempts apply only if there are Calls. Scheduled events need Sends.
type History struct {
	Groups []Group
	// Writes has the transactions of each key in the order of their commits.
	Writes       []Write
	Sends        []Send
	Calls        []Call
	Tries        []Try
	Orders       []Order
	Erasures     []Erasure
	Disturbances []Disturbance
	Cuts         []Cut
	Isolations   []Isolation
	CrashLoops   []CrashLoop
	SlowKeys     []SlowKey
	Shutdowns    []Shutdown
	Comparisons  []Comparison
	Traces       []Trace
	Ages         []Age
	Failures     []Failure
	Restores     []Restore
	SecondTries  []SecondTry
	LastRollouts []LastRollout
	PastEvents   []PastEvent
	Exits        []Exit
	// BrokerOutages is empty unless the producers have a second broker.
	BrokerOutages []BrokerOutage
	// Unordered is true if the transport keeps no order.
	Unordered bool
	// Recovered is when the last fault has ended. If it is zero, no rule limits the time of the remaining work.
	Recovered Time
	// Pulses has the times at which an observer in real time has finished a pause of [Pulse] and some statements.
	Pulses []Time
	// Spares has the name of each Send that was the new broker's copy of a message on the old broker.
	Spares []string
	// OtherFailed has the failed attempts of groups that are not in Groups, such as a saga.
	OtherFailed []Try
	// Lost has the ids of events that the broker has lost, and that an operator has then repaired.
	Lost []string
	// Repaired has the events that repairs have given to groups. Not all of them were lost.
	Repaired []Repaired
	Twins    []Twin
	Sagas    []Saga
	// MaxParkedSagaEvents is the highest number of a group's events in the inbox after the plan's last step.
	MaxParkedSagaEvents int
	// HeldRows is the highest number of held rows that was seen in the outbox. No rule needs it.
	HeldRows int
	// Recurring is zero if the producers have no schedule.
	Recurring Recurring
	// FollowUps is the number of equal events that each call of a handler records. It may be zero.
	FollowUps int
	// Hooks is true if the groups that keep their dead letters in the inbox have a dead-letter hook.
	Hooks bool
	// Watching is zero if no process has watchers.
	Watching Watching
	// Errors are errors of calls that had no reason to fail.
	Errors []string
	// Uploads counts the payloads that were uploaded to the payload store.
	Uploads int
	// Plaintext has the places in which content of encrypted events was found.
	Plaintext []string
	// Slack is how long a shutdown may last while no handler runs.
	Slack time.Duration
	// Virtual is true if time passes only while all goroutines wait. Rules that a slow machine could
	// break apply only then.
	Virtual bool
	End     State
}

// Repaired is an event that a repair has given to a group.
type Repaired struct {
	Begin     Time // of the repair
	Group, ID string
	// Forced is true if the repair needed --out-of-order to pass an event from before the group.
	Forced bool
}

// Group has the settings of a group. Each group handles all topics.
type Group struct {
	Name string
	// Passes is true if later events of a key do not wait behind a dead letter.
	Passes bool
	// Attempts is the number of failures after which an event is given up. DurableAttempts is true if
	// an interrupted attempt may count too.
	Attempts        int
	DurableAttempts bool
	// Concurrency limits the calls of single handlers for each process and topic. Zero means no limit.
	Concurrency int
	// BatchSize limits the events of a batch.
	BatchSize int
	// OutageWait is how long an outage costs no attempts. If it is zero, only Unavailable is free.
	OutageWait time.Duration
	// Rate limits the calls of all processes in a second. Zero means no limit.
	Rate float64
	// LetterTopic is true if dead letters go to a topic instead of the inbox.
	LetterTopic bool
	// DropsStale is true if stale events are not kept.
	DropsStale bool
	// From is set for a group that was added later. It may miss events that were written before.
	From Time
	// Joined is set if the broker has no messages for the group from before that time.
	Joined Time
	// LeavesOut is true if the group has chosen to begin with the events from Joined on.
	LeavesOut bool
	// These are the retentions of handled ids, dead letters, discarded letters and stale events. Zero
	// means longer than the history. Other retentions must have been carried out at the end.
	KeepsIDs, KeepsDead, KeepsDiscarded, KeepsStale time.Duration
}

// Event is an event as its producer wrote it.
type Event struct {
	// Name is unique. It differs from ID only if a producer has used the ID several times. An ID
	// belongs to one topic and key.
	Name, ID, Type string
	// Version is zero if the event has none.
	Version uint64
	// Due is set for a scheduled event.
	Due Time
	// SnapshotFor is set if the event is the state of its key at Version. Only that group gets it.
	SnapshotFor string
	// NeedsRollout is true if only the newer release of a group can read the event. At the end of a history, all
	// processes run that release.
	NeedsRollout bool
	// SharedID is the ID on the wire if events of other keys have it too. ID is then unique among them.
	SharedID string
}

// Write is a committed transaction of a producer. It cancels first, and then records its events.
type Write struct {
	// End is after the last statement, and before COMMIT.
	Begin, End Time
	// Committed is when the producer got the answer to COMMIT, or zero if that was not noted.
	Committed  Time
	Topic, Key string
	// CancelID cancels one scheduled event, CancelKey all of the key. Cancelled is the reported number.
	CancelID  string
	CancelKey bool
	Cancelled int
	Events    []Event
}

// Send is a message that the broker has accepted: the event with this name, or a copy of it.
type Send struct {
	At   Time
	Name string
}

// PastEvent is an event that a backfill has read from the outbox for a group.
type PastEvent struct {
	At        Time
	Group, ID string
}

// Result is what an event has contributed to the result of a call.
type Result string

// An event is Fine even if another event has made its batch fail.
const (
	Fine        Result = "fine"
	Failed      Result = "failed"
	Permanent   Result = "permanent"
	Unreadable  Result = "unreadable" // decoding or validation fails, so no handler is called
	Interrupted Result = "interrupted"
	Down        Result = "down"        // a called system is down, and the handler returns an ordinary error
	Unavailable Result = "unavailable" // the handler says that the event is not the cause
)

// Call is a call of a handler with an event. A batch has one Call for each event. If a handler has two
// steps, a Call lasts from the first one to the end of the second.
type Call struct {
	Begin, End                Time
	Group, Process, Topic, ID string
	Batch                     bool
	// Attempt is the number that the handler was told, or zero.
	Attempt int
	Result  Result
	// Delay is the time after which the handler has asked for the next attempt.
	Delay time.Duration
	// Outage is true if the called system was down for all events.
	Outage bool
	// Kills is true if the call has ended its process.
	Kills bool
}

// Try is the result of a whole attempt, as a middleware sees it: after the commit, and after all
// calls into which a batch was divided. It is Fine, Down, Unavailable, or else Failed.
type Try struct {
	Begin, At                 Time
	Group, Process, Topic, ID string
	Result                    Result
	// Interrupted is true if the context of the attempt has ended.
	Interrupted bool
	// IDTaken is true if the inbox has refused the event, because another event has its ID.
	IDTaken bool
	// PayloadDeleted is true if the message refers to an object that was deleted from the payload store.
	PayloadDeleted bool
	// Generation changes when an operator repeats the event.
	Generation string
	// Steps is empty unless the handler has two steps.
	Steps []Step
}

// Action is a decision about a dead letter, a stale event or a waiting event.
type Action string

// Erase includes Discard.
const (
	Redrive           Action = "redrive"
	RedriveOutOfOrder Action = "redrive out of order"
	Discard           Action = "discard"
	Erase             Action = "erase"
	Apply             Action = "apply"
	TryNow            Action = "try now"
	GiveUp            Action = "give up"
)

// Order is an operator's decision that was reported as done, or an automatic redrive.
type Order struct {
	Begin, End Time
	Group, ID  string
	Action     Action
	// Of is what the event was: Dead, Stale or Waiting. Empty means Dead.
	Of Status
	// Applied has ids of the key whose effects the operator saw before Begin.
	Applied []string
	// DerivedID is the ID under which the inbox had stored the event, if that is not its ID on the wire.
	DerivedID string
	// Automatic is true if a process has redriven the event, because it can read it.
	Automatic bool
}

// Disturbance is a fault that may interrupt each event once: a crash, a lost lease, a failed
// statement.
type Disturbance struct {
	At   Time
	What string
	// Move is true if a process has joined or stopped in the regular way. That interrupts no first step.
	Move bool
	// Connection is true if only a statement or a connection of a process has failed.
	Connection bool
}

// Cut is a period in which one connection of a group's process was lost or silent, and the database was
// healthy. At its beginning no partition of the group had to move. The machine was quick all the time.
type Cut struct {
	Begin, End Time
	Group      string
}

// Shutdown is a regular stop of a process.
type Shutdown struct {
	Begin, End Time
	Process    string
}

// State is what the databases and the broker contain after faults have stopped and work has ended.
type State struct {
	// Effects has the committed effects of each key in their order.
	Effects []Effect
	Records []Record
	// Ticks has the due time of each effect of a recurring event.
	Ticks []Time
	// FollowUps has the effects of follow-up events, in a group whose database no restore has changed.
	FollowUps []FollowUp
	// Hooks has the committed effects of dead-letter hooks. FailedHooks has the dead letters that show a hook's failure.
	Hooks, FailedHooks []Hook
	// Running has the names of the processes that have not ended. Only the rules for watchers need it.
	Running []string
	// Scheduled has the names of events that still wait for their time. Refused has the ids of
	// scheduled events that the outbox has dropped with a record.
	Scheduled, Refused []string
	// Stored has the ids of events whose payload is in the outbox.
	Stored []string
	// Numbers has the outbox's number of each event that is not scheduled any more, by its id.
	Numbers map[string]int64
	// Unsent counts events in the outbox that are due. Unacked counts messages on the broker, and
	// events that wait in the inbox for the reader of follow-up events or for a copier.
	// Unswept counts published events that the outbox's retention has yet to delete.
	Unsent, Unacked, Unswept int
	// Retried counts rows of the outbox with a failed attempt, although no broker has refused a row.
	Retried int
	// HeldKeys counts the keys of each group whose new events would have to wait.
	HeldKeys map[string]int
	// Counters has, for groups whose transactions are serializable, a number that each effect has
	// read and then raised by one.
	Counters map[string]int
}

// Effect is what a handler has written in its transaction.
type Effect struct {
	At        Time
	Group, ID string
}

// Status is what a [Record] says about its event.
type Status string

// An event may have several records, for example Dropped and Discarded.
const (
	Handled      Status = "handled"
	Dropped      Status = "dropped" // its id is remembered, but the handler has not applied it
	Dead         Status = "dead"
	Waiting      Status = "waiting" // behind another event, or for its next attempt
	Discarded    Status = "discarded"
	Expired      Status = "expired"           // the audit says that a retention has discarded it
	Stale        Status = "stale"             // kept for an operator
	StaleExpired Status = "stale and expired" // the audit says that a retention has deleted it
	Skipped      Status = "skipped"           // the audit says that a message was taken for a copy of a discarded one
	Filtered     Status = "filtered"          // a middleware has dropped it; see [Exit]
	Published    Status = "dead in a topic"   // see [Exit]
	Noted        Status = "noted"             // any other trace, such as an operator's entry in the audit
)

// Record is what an operator can find out about an event.
type Record struct {
	Group, ID string
	Status    Status
	// Type and Attempts are those of a dead letter.
	Type     string
	Attempts int
	// Contract is true for a dead letter whose error is a contract break. No handler returns one.
	Contract bool
	// Content is true if the record has the payload or the text of an error.
	Content bool
}
