// Package roster lets the members of a group see whether they all have one inbox. Two services that use one
// name for their groups would each get only a part of the events.
//
// The bus gives each subscription a label that names its inbox. The transport puts the label into the
// member's name on the broker, and lists the names of the live members.
package roster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
)

// Lister is a transport whose broker names the members of a group.
type Lister interface {
	// Members returns a text for each live member that reads the topic. The text contains the member's label,
	// if it has one. The error matches transport.ErrUnreachable as that of Subscribe does.
	Members(ctx context.Context, topic, group string) ([]string, error)
}

// Label returns the label of the inbox with this id. It is valid in the names of all brokers.
func Label(inboxID string) string {
	sum := sha256.Sum256([]byte(inboxID))
	return fmt.Sprintf("=inbox%x", sum[:6])
}

var label = regexp.MustCompile(`=inbox[0-9a-f]{12}`)

// Compare reports whether one of the members has the label own, and whether one has another label. A member
// without a label counts as neither: it may be a plain router, or an earlier release of the same service.
func Compare(members []string, own string) (same, other bool) {
	for _, member := range members {
		found := label.FindString(member)
		same = same || found == own
		other = other || found != own && found != ""
	}
	return same, other
}
