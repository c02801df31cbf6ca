package consume

// Parked identifies the parked event that the inbox replays. It is zero for a message from a broker.
type Parked struct {
	Sequence int64
	// Revision changes if the event fails again and is redriven.
	Revision int
	// Source and ID are those under which the event is parked. A decoder may give it others.
	Source, ID string
	// Applying is true if an operator has ordered to handle the event although it is stale.
	Applying bool
	// Settled is true after the inbox has committed its transaction for the event.
	Settled bool
}
