package inboxstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// State is the state of an event for one group.
type State string

// The states. Those from StateHeld on are the values of the column seambus_parked.state.
const (
	StateNew     State = "new"     // the inbox has no record
	StateHandled State = "handled" // the id is in seambus_inbox: the event was applied, or was stale and is not kept
	// StateHandledAndDead is a dead letter whose event was also handled. Only old tables have it.
	StateHandledAndDead State = "handled and dead"
	// StateStaleForgotten is a stale event whose id was forgotten. A copy counts as new, and replaces it.
	StateStaleForgotten State = "stale and forgotten"

	StateHeld      State = "held"      // waits behind another event of its key
	StateReady     State = "ready"     // waits for its replay
	StateDead      State = "dead"      // waits for an operator
	StateDiscarded State = "discarded" // an operator has given it up
	StateStale     State = "stale"     // came after a later version of its key, and is kept for an operator
	// StateApplying waits for a replay that ignores its version.
	StateApplying State = "applying"
)

// Change is something that happens to an event.
type Change int

// The changes.
const (
	Handle       Change = iota // a delivery from the broker succeeds
	Park                       // a delivery from the broker finds its key held
	Delay                      // a delivery from the broker must wait for long
	GiveUp                     // a delivery from the broker fails for the last time
	AddPast                    // a backfill reads the event
	Replay                     // the replay of the parked event succeeds
	GiveUpParked               // the replay of the parked event fails for the last time
	Keep                       // a claim finds that a later version was handled
	Apply                      // an operator lets a stale event reach the handler
	ApplyAgain                 // an operator redrives the dead letter of such an event
	Expire                     // the retention of a stale event ends
	DelayParked                // the replay of the parked event fails, and another attempt follows
	TryNow                     // an operator ends the delay
	GiveUpNow                  // an operator ends the attempts
	Redrive
	Discard // the event then counts as handled, so a late duplicate cannot override the operator
	DiscardStale
	DiscardBlocked // an operator discards an event together with the dead letter that blocks it
	Erase
	Forget
	EraseUnhandled // in the other states, [Eraser.EraseEvent] loses no work
)

// changes lists the states in which each change is allowed, and the state that follows. In any other
// state the change does nothing. So a late copy from the broker never changes the state of an event.
var changes = map[Change]struct {
	from []State
	to   State
}{
	Handle:       {[]State{StateNew, StateStaleForgotten}, StateHandled},
	Park:         {[]State{StateNew, StateStaleForgotten}, StateHeld},
	Delay:        {[]State{StateNew, StateStaleForgotten}, StateReady},
	GiveUp:       {[]State{StateNew, StateStaleForgotten, StateDead}, StateDead},
	AddPast:      {[]State{StateNew, StateStaleForgotten, StateHeld}, StateReady},
	Replay:       {[]State{StateHeld, StateReady, StateApplying}, StateHandled},
	GiveUpParked: {[]State{StateHeld, StateReady, StateApplying}, StateDead},
	Keep:         {[]State{StateNew, StateStaleForgotten, StateHeld, StateReady}, StateStale},
	Apply:        {[]State{StateStale, StateStaleForgotten}, StateApplying},
	ApplyAgain:   {[]State{StateDead, StateHandledAndDead}, StateApplying},
	Expire:       {[]State{StateStale, StateStaleForgotten}, StateHandled}, // or new, without its id
	DiscardStale: {[]State{StateStale, StateStaleForgotten}, StateDiscarded},
	DelayParked:  {[]State{StateHeld, StateReady, StateApplying}, StateReady},    // StateApplying stays
	TryNow:       {[]State{StateReady, StateApplying, StateHandled}, StateReady}, // each state stays; a handled event may have a copy that waits
	GiveUpNow:    {[]State{StateReady, StateApplying}, StateDead},
	Redrive:      {[]State{StateDead, StateHandledAndDead}, StateReady},
	Discard:      {[]State{StateDead, StateHandledAndDead}, StateDiscarded},
	Erase:        {[]State{StateDiscarded}, StateDiscarded},
	Forget:       {[]State{StateHandled, StateDiscarded}, StateNew},

	DiscardBlocked: {[]State{StateHeld, StateReady, StateApplying}, StateDiscarded},
	EraseUnhandled: {[]State{StateNew, StateHeld, StateReady, StateApplying, StateDead}, StateDiscarded},
}

// AllowedIn reports whether c may happen to an event in the state s.
func (c Change) AllowedIn(s State) bool { return slices.Contains(changes[c].from, s) }

// To returns the state after c.
func (c Change) To() State { return changes[c].to }

// allowed is AllowedIn as a condition on a row of seambus_parked.
func (c Change) allowed() string {
	var names []string
	for _, s := range changes[c].from {
		names = append(names, "'"+string(s)+"'")
	}
	return `state IN (` + strings.Join(names, ", ") + `)`
}

// The rule of locking: a transaction locks first, then reads the event's state, and then writes. It
// takes its locks in this order:
//
//  1. The event's id in seambus_inbox. A claim locks it by inserting it, in every release.
//  2. The row of the event's lane in seambus_held; several rows in the order of [Lane.Compare].
//  3. The event's row in seambus_parked.
//
// Handle and Replay leave out the second lock, because they keep their locks while the handler runs.
// Keep is a part of their transaction.
// Park and AddPast leave out the first, because they only add the event to a queue, and its replay
// locks the id. So does DelayParked, which leaves the event in its queue.
// The other changes of one event call [ParkedEvents.Change]. Orders about letters call [ParkedEvents.ChangeAll].

// Record is what the inbox knows about an event.
type Record struct {
	State State
	// Sequence and Lane are those of the parked event. They are zero if the event is not parked.
	Sequence int64
	Lane     string
	// HasID is true if the event's id is stored.
	HasID bool
	// Holds is true for a dead letter that blocks its lane. Only [ParkedEvents.Records] sets it.
	Holds bool
}

// Change locks the event of p for c, and calls write with the event's record. write must ask the
// table whether its change is allowed. Then Change derives the state of the lane from its events.
// The transaction must have [Store.OwnLevel].
func (s *ParkedEvents) Change(ctx context.Context, tx *sql.Tx, p *Parked, c Change, write func(Record) error) error {
	if err := s.lockIDs(ctx, tx, c.To(), p.Event()); err != nil {
		return err
	}
	lanes := []Lane{p.In()}
	if err := s.lanes.lockLanes(ctx, tx, lanes[0]); err != nil {
		return err
	}
	r, err := s.find(ctx, tx, p.Event(), "")
	if err != nil {
		return err
	}
	if r.Sequence != 0 && r.Lane != p.Lane { // a decoder has given the parked event another key
		lanes = append(lanes, Lane{p.Group, p.Topic, r.Lane})
		if err := s.lanes.lockLanes(ctx, tx, lanes[1]); err != nil {
			return err
		}
	}
	if err := write(r); err != nil {
		return err
	}
	return s.lanes.settle(ctx, tx, lanes)
}

// ChangeAll is [ParkedEvents.Change] for at most [MaxSet] listed events of one subscription. write reads their
// records with [ParkedEvents.Records].
func (s *ParkedEvents) ChangeAll(ctx context.Context, tx *sql.Tx, listed []*Parked, c Change, write func() error) error {
	if err := s.lockIDs(ctx, tx, c.To(), each(listed, (*Parked).Event)...); err != nil {
		return err
	}
	lanes := each(listed, (*Parked).In)
	if err := s.lanes.lockLanes(ctx, tx, lanes...); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if !Replay.AllowedIn(c.To()) {
		listed = nil
	}
	return s.lanes.settle(ctx, tx, lanes, listed...)
}

// lockIDs waits for the transactions that handle the events, and makes later ones wait. It inserts the
// ids and deletes them again; the locks stay. A row must not stay, because it would say that the event
// is handled.
func (s *ParkedEvents) lockIDs(ctx context.Context, tx *sql.Tx, to State, events ...Event) error {
	switch {
	case !s.Shared(): // the lock on the lane locks the whole database
		return nil
	case s.Name() == dialect.MySQL && Replay.AllowedIn(to):
		// It is enough to wait, because a replay follows. If the replay found a deleted id, InnoDB
		// would also lock the ids beside it while the handler runs. See also [Delays.Overtook].
		// The result must be read: with MariaDB, the driver's Exec of a prepared SELECT never returns.
		return s.ids.bySource(events, func(where string, args []any) error {
			return s.Row(ctx, tx, `SELECT count(*) FROM `+idsOfSource.from()+where+` FOR UPDATE`, args...).Scan(new(int))
		})
	}
	marked := each(events, func(e Event) Event { e.Place = -1; return e }) // no other id has this place
	if inserted, err := s.ids.insertUnhandled(ctx, tx, marked); err != nil || !inserted {
		return err
	}
	return s.ids.bySource(events, func(where string, args []any) error {
		_, err := s.Exec(ctx, tx, idsOfSource.deleteFrom()+where+` AND place = -1`, args...)
		return err
	})
}

// Records returns the record of each listed event of one subscription. An event that has left its
// sequence or its lane has a zero record.
func (s *ParkedEvents) Records(ctx context.Context, tx *sql.Tx, listed []*Parked) ([]Record, error) {
	stored, err := s.ids.stored(ctx, tx, each(listed, (*Parked).Event))
	if err != nil {
		return nil, err
	}
	sequences, records := each(listed, (*Parked).sequence), make([]Record, len(listed))
	return records, s.Rows(ctx, tx, func(rows *sql.Rows) error {
		var r Record
		var in Lane
		var source, id string
		if err := rows.Scan(&r.Sequence, &r.State, &r.Holds, &in.Group, &in.Topic, &in.Key, &source, &id); err != nil {
			return err
		}
		i := slices.Index(sequences, r.Sequence)
		if p := listed[i]; in == p.In() && id == p.ID && (source == p.Source || source == sourceFor(p.Source, p.Topic)) {
			r.Lane, r.HasID = in.Key, stored[[2]string{p.Source, p.ID}]
			records[i] = r.withID()
		}
		return nil
	}, `SELECT seq, state, holds, grp, topic, partition_key, source, event_id FROM seambus_parked WHERE seq {in $1} {noscan seq}`, dialect.List(sequences))
}

// Find returns the record of an event. It takes no lock, unless a handler's transaction needs one to
// see the latest commits.
func (s *ParkedEvents) Find(ctx context.Context, tx *sql.Tx, e Event) (Record, error) {
	return s.find(ctx, tx, e, s.latest())
}

func (s *ParkedEvents) find(ctx context.Context, q dialect.Querier, e Event, lock string) (r Record, err error) {
	err = s.Row(ctx, q, `SELECT EXISTS (SELECT 1 FROM seambus_inbox i WHERE i.grp = $1 AND i.topic = $2 AND i.event_id = $3 AND i.source = $4`+lock+`),
  coalesce(state, 'new'), coalesce(seq, 0), coalesce(partition_key, '')
FROM (SELECT 1 AS one) one LEFT JOIN seambus_parked ON `+isParkedEvent+lock, e.rowArgs()...).Scan(&r.HasID, &r.State, &r.Sequence, &r.Lane)
	return r.withID(), err
}

// withID turns the state of the parked row into that of the event.
func (r Record) withID() Record {
	switch {
	case !r.HasID && r.State == StateStale:
		r.State = StateStaleForgotten
	case !r.HasID, r.State == StateDiscarded, r.State == StateStale, r.State == StateApplying: // here an id does not mean an effect
	case r.State == StateDead:
		r.State = StateHandledAndDead
	default: // if a copy still waits, its replay drops it
		r.State = StateHandled
	}
	return r
}
