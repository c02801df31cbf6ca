// Package replay delivers the parked events of an inbox to their handlers: redriven dead letters,
// the events that waited behind them, delayed events, and the past events of a backfill.
//
// A replay is a subscriber that reads the inbox's tables instead of a broker. It takes a lease on
// each key that is due, so that one process of the group delivers the key's events, one after the
// other. The inbox's middleware removes each parked event in the handler's transaction. So the lease
// only avoids double work; effects stay single and in order if it expires.
//
// Read the files in this order: set.go has the replays of one inbox and wakes them; replay.go finds
// and leases the due keys of one subscription; line.go reads the first events of many keys at once;
// key.go delivers one event and renews the lease; end.go releases the keys that have no more work;
// alone.go lets the other events go on beside a failing one if the transport keeps no order;
// survey.go lets the idle replays of a process share their polls.
package replay
