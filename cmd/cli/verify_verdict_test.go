package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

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

func TestACopyWithOtherContentIsPrintedWithBothOriginsAndDoesNotFail(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	changed := verify.Event{
		ID: "e", Key: "41", Applied: &verify.Origin{Key: "41", At: at}, Dropped: &verify.Origin{Place: "the outbox of billing", Key: "41", At: at.Add(time.Hour)},
	}
	r := &verify.Report{Groups: []verify.Group{{Status: verify.Complete, Applied: 1, Changed: 1, ChangedEvents: []verify.Event{changed}}}}
	var f verifyFlags
	var out strings.Builder
	if err := errors.Join(f.print(&out, r), f.verdict(r)); err != nil {
		t.Error(err)
	}
	wantText(t, out.String(), `handled at 2026-01-31T08:00:00Z, key "41"`)
	wantText(t, out.String(), `dropped: recorded at 2026-01-31T09:00:00Z, key "41", from the outbox of billing`)
}

func TestARefusedRepairSaysWhyATransportWithoutOrderNeedsTheFlag(t *testing.T) {
	t.Parallel()
	f := verifyFlags{repair: true}
	err := f.verdict(&verify.Report{Groups: []verify.Group{{Missing: 1, Refused: 1}}})
	wantText(t, fmt.Sprint(err), "add --out-of-order", "a transport without ordering also requires this flag", "versions")
}
