// Package sweep deletes what an inbox no longer has to keep: handled ids, counts of attempts,
// parked events, versions of keys and finished sagas.
//
// Services may share the inbox's tables, so a retention belongs to a subscription, not to the
// process that sweeps. Each sweep stores the retentions of its own subscriptions, and then carries
// out all stored retentions. It deletes in small transactions, so handlers do not wait long for it.
//
// Read the files in this order: sweep.go has the loop and the steps of one sweep; retention.go says
// which retention applies to a subscription; settings.go stores retentions and types, also at a stop;
// broker.go keeps ids longer while a broker may deliver their events;
// ids.go deletes ids and counts of attempts; expire.go removes parked events and versions; server.go
// warns after a failover; renamed.go warns of a group that may be renamed; retired.go records when a
// subscription is retired, and when it runs again.
package sweep
