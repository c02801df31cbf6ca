package model

import "time"

// SlowKey is a key whose backlog of slow events is larger than what a subscription reads ahead. No fault
// occurred while it drained, and the group had idle workers.
type SlowKey struct {
	// Others has the IDs of fast events with other keys that were recorded behind the backlog.
	Others []string
}

// maxDelayBehindSlowKey is how long a slow key may delay an event of another key.
const maxDelayBehindSlowKey = 5 * time.Second

// slowKeys checks promise 4 for events behind a slow key. It applies only in virtual time.
func (c *checker) slowKeys() {
	if !c.Virtual {
		return
	}
	for _, x := range c.SlowKeys {
		for _, g := range c.Groups {
			for _, id := range x.Others {
				s := c.byID[groupID{g.Name, id}]
				if t := c.FinishedBy(g.Name, id); s != nil && (t == nil || t.At > s.write.End+maxDelayBehindSlowKey) {
					c.blame(s, NoHarm, "delayed by a slow key", "recorded at ", seconds(s.write.End))
				}
			}
		}
	}
}
