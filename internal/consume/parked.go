package consume

// Parked identifies the parked event that the inbox replays. It is zero for a message from a broker.
type Parked struct {
	Sequence int64
	// Revision changes if the event fails again and is redriven.
	Revision int
}
