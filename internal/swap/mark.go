package swap

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
)

// Change is a time since which one outbox has published each event of a topic to the transport To.
// The zero Change stands for messages without a mark.
type Change struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Began is in microseconds since 1970. It is zero for events that are published without an outbox.
	Began int64 `json:"began"`
	// Follows is true if the outbox is known to have published events of the topic before.
	Follows bool `json:"follows,omitempty"`
}

// markHeader has a message's mark, for example "sql kafka 1798203712000000 true new 1798203713000".
const markHeader = "seambus_swap"

// The kinds of copies.
const (
	oldCopy  = "old"  // on From; To gets the event too
	newCopy  = "new"  // on To; From has the event too
	onlyCopy = "only" // on To, after the relays have dropped From
)

// mark says to which change a message belongs.
type mark struct {
	Change
	kind string
	sent time.Time
	aged bool // set by the reader: its inbox may have deleted the event's id
}

func (m mark) String() string {
	return fmt.Sprintf("%s %s %d %t %s %d", m.From, m.To, m.Began, m.Follows, m.kind, m.sent.UnixMilli())
}

// markOf returns the zero mark if msg has no valid one. Later releases may append fields.
func markOf(msg *message.Message) mark {
	f := strings.Fields(msg.Metadata[markHeader])
	if len(f) < 6 || !broker.ValidName(f[0]) || !broker.ValidName(f[1]) {
		return mark{}
	}
	began, err1 := strconv.ParseInt(f[2], 10, 64)
	sent, err2 := strconv.ParseInt(f[5], 10, 64)
	if err1 != nil || err2 != nil {
		return mark{}
	}
	return mark{Change: Change{f[0], f[1], began, f[3] == "true"}, kind: f[4], sent: time.UnixMilli(sent)}
}

// gate returns the change that has brought the message to its transport, or the zero Change.
func (m mark) gate() Change {
	if m.kind == oldCopy {
		return Change{}
	}
	return m.Change
}

// ofOtherCopy returns the mark of the event's other copy, which must exist.
func (m mark) ofOtherCopy() mark {
	if m.kind == oldCopy {
		m.kind = newCopy
	} else {
		m.kind = oldCopy
	}
	return m
}

// other returns the transport of the event's other copy, or nothing.
func (m mark) other() string {
	switch m.kind {
	case oldCopy:
		return m.To
	case newCopy:
		return m.From
	}
	return ""
}
