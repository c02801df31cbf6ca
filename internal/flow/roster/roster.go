// Package roster detects a consumer group whose members use different inboxes. Each inbox would
// receive only a part of the events.
//
// The bus gives each subscription a label that identifies its inbox and its service. The transport
// adds the label to the member's name on the broker, and lists the names of the live members.
package roster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"time"
)

// Lister is a transport whose broker lists the members of a group.
type Lister interface {
	// Members returns the name of each live member that reads the topic. The name contains the
	// member's label, if it has one. The error matches transport.ErrUnreachable as that of
	// Subscribe does.
	Members(ctx context.Context, topic, group string) ([]string, error)
}

// ErrRebalancing is returned by [Lister.Members] together with all members of the group, if the
// broker does not currently report which topics they read.
var ErrRebalancing = errors.New("the group is rebalancing")

// SessionTimeout returns how long the broker keeps listing a member that was killed.
func SessionTimeout(l Lister) time.Duration {
	if t, ok := l.(interface{ SessionTimeout() time.Duration }); ok {
		return t.SessionTimeout()
	}
	return time.Minute
}

// Earlier releases use the prefix "=inbox" and hash other values. With a different prefix, each
// release ignores the other's labels during an upgrade or a rollback.
const (
	prefix    = "-inbox"
	inboxPart = len(prefix) + 8
)

var label = regexp.MustCompile(prefix + `[0-9a-f]{12}`)

// Label returns the label of a service with this inbox. It is valid in member names on all brokers.
func Label(inboxID, service string) string {
	inbox, name := sha256.Sum256([]byte(inboxID)), sha256.Sum256([]byte(service))
	return fmt.Sprintf("%s%x%x", prefix, inbox[:4], name[:2])
}

// HasLabel reports whether a member's name contains a label.
func HasLabel(member string) bool { return label.MatchString(member) }

// Match is the result of [Compare]. A higher value takes precedence.
type Match int

const (
	// Unlabeled means that no member has a label. Standalone routers and other clients have none.
	Unlabeled Match = iota
	// SameInbox means that all labeled members use this inbox.
	SameInbox
	// OtherInbox means that a member of the same service uses another inbox.
	OtherInbox
	// OtherService means that a member of another service uses another inbox.
	OtherService
)

// Compare compares the labels in the members' names with own.
func Compare(members []string, own string) (m Match) {
	for _, member := range members {
		switch found := label.FindString(member); {
		case found == "":
		case found[:inboxPart] == own[:inboxPart]:
			m = max(m, SameInbox)
		case found[inboxPart:] == own[inboxPart:]:
			m = max(m, OtherInbox)
		default:
			m = OtherService
		}
	}
	return m
}
