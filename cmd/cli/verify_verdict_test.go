package cli

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/verify"
)

// The groups are what package verify reports for three events that a group on SQS lacks.
func TestARepairOnSQSExitsAsTheRunbookSays(t *testing.T) {
	t.Parallel()
	doubts := []string{"the broker does not show which events wait"}
	for name, c := range map[string]struct {
		flags verifyFlags
		group verify.Group
		want  error
	}{
		"compare": {verifyFlags{}, verify.Group{Unknown: 3, Doubts: doubts}, errUnverified},
		"dry run": {verifyFlags{repair: true, order: verify.Order{DryRun: true}}, verify.Group{Unknown: 3, Repaired: 3, Doubts: doubts}, errMissing},
		"repair":  {verifyFlags{repair: true}, verify.Group{Unknown: 3, Repaired: 3}, nil},
	} {
		if err := c.flags.verdict(&verify.Report{Groups: []verify.Group{c.group}}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
