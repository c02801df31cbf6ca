package model

// BrokerOutage is a period in which one of the producers' brokers was unavailable and had a backlog.
type BrokerOutage struct {
	Begin, End Time
	// Others has the names of events for another broker that were recorded in the period.
	Others []string
	// Within is how soon after its commit that broker must have accepted each of them.
	Within Time
}

// brokerOutages checks promise 3 for the events that do not need the unavailable broker.
func (c *checker) brokerOutages() {
	committed := make(map[string]Time)
	for _, w := range c.Writes {
		for _, e := range w.Events {
			committed[e.Name] = max(w.End, w.Committed)
		}
	}
	for _, x := range c.BrokerOutages {
		for _, name := range x.Others {
			if sent := c.sent[name]; len(sent) == 0 || sent[0] > min(committed[name]+x.Within, x.End) {
				c.reportf(WorkEnds, "waits for another broker", "%s was committed at %s, in an outage from %s to %s",
					name, seconds(committed[name]), seconds(x.Begin), seconds(x.End))
			}
		}
	}
}
