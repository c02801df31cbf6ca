package transporttest

// Cases returns the suite. The "failure script" is a sequence of events and handler results in
// internal/testkit/scripttest.
func (internals) Cases() []testCase {
	return []testCase{
		{Name: "the harness declares the capabilities of the transport", run: declared},
		{Name: "bytes and headers arrive unchanged", Needs: Bytes, run: bytesUnchanged},
		{Name: "the largest message arrives and a larger one is refused with an error that names the limit", Needs: Limits, run: limitsRefused},
		{Name: "a delivery has its topic and group and key", run: deliverySaysWhere},
		{Name: "order per key with 16 publishers at the same time", order: true, run: orderUnderPublishers},
		{Name: "messages of one key are delivered one at a time", order: true, run: oneAtATime},
		{Name: "messages of different keys are delivered at the same time", run: keysAtOnce},
		{Name: "concurrency is bounded", run: boundedConcurrency},
		{Name: "a nacked message is delivered again before later messages of its key, and other keys continue", order: true, run: nackRedelivers},
		{Name: "a nacked message is delivered again after its delay", Needs: Delay, run: nackWaits},
		{Name: "deliveries are counted", Needs: Deliveries, run: deliveriesCounted},
		{Name: "a lease does not end while its handler runs", run: leaseOutlasts},
		{Name: "a lost lease cancels the handler and ignores its ack", Needs: Leases, run: leaseLost},
		{Name: "every group gets every message", groups: 2, run: everyGroup},
		{Name: "a group that begins with new messages gets no earlier one and every later one", Needs: Beginning, run: beginsWithNew},
		{Name: "members of a group share the messages", run: membersShare},
		{Name: "order per key with two live members", order: true, run: orderAcrossMembers},
		{Name: "other members continue when a member leaves", run: takenOver},
		{Name: "messages of a crashed member are delivered again", Needs: Crash, run: crashed},
		{Name: "messages published after a crash wait for those of the crashed member", Needs: Crash, order: true, run: publishedAfterCrash},
		{Name: "drain lets handlers finish and receives no new messages", run: drainFinishes},
		{Name: "drain returns unfinished messages to the broker at its deadline", run: drainCutsOff},
		{Name: "a message that is nacked during a drain goes to the next member", run: drainTakesBack},
		{Name: "one deadline covers drain and close while the broker is away", Needs: Outage, run: stopsWithoutBroker},
		{Name: "a failed publish names the failed messages and no later message of their keys is sent", Needs: Limits, order: true, run: publishNames},
		{Name: "a message fails for good only if it is refused alone", Needs: Limits, run: refusedAlone},
		{Name: "a publish whose context has ended is refused", run: publishEnded},
		{Name: "a message is settled when every group has acknowledged it", Needs: Settled, groups: 2, run: settled},
		{Name: "the lag is the number of messages that a group has not finished", Needs: Lag, run: lagCounted},
		{Name: "a peek shows the waiting messages of a key in the order of their delivery", run: peekInOrder},
		{Name: "close may be called twice, by several goroutines, and before subscribing", run: closes},
		{Name: "a subscription ends with its context", run: endsWithContext},
		{Name: "no message is lost when the broker restarts", Needs: Restart, run: restarted},
		{Name: "a message that failed once is not delivered again after its ack", run: notForEver},
		{Name: "the failure script produces the same trace as on other transports", order: true, run: script},
	}
}
