package roster_test

import (
	"regexp"
	"testing"

	"github.com/seambus/seambus/internal/flow/roster"
)

func TestCompare(t *testing.T) {
	own := roster.Label("shop-db", "shop")
	for _, c := range []struct {
		members []string
		want    roster.Match
	}{
		{nil, roster.Unlabeled},
		{[]string{"sarama", "3f2a=inbox0123456789ab~15001"}, roster.Unlabeled}, // an earlier release
		{[]string{"sarama", "3f2a" + own + "~15001"}, roster.SameInbox},
		{[]string{roster.Label("shop-db", "store")}, roster.SameInbox},
		{[]string{roster.Label("copy", "shop"), own}, roster.OtherInbox},
		{[]string{roster.Label("billing-db", "billing"), roster.Label("copy", "shop"), own}, roster.OtherService},
	} {
		if got := roster.Compare(c.members, own); got != c.want {
			t.Errorf("%q: got %v, want %v", c.members, got, c.want)
		}
	}
}

func TestEarlierReleasesIgnoreTheLabel(t *testing.T) {
	if label := roster.Label("shop-db", "shop"); regexp.MustCompile(`=inbox[0-9a-f]{12}`).MatchString(label) {
		t.Errorf("%s would block a rollback", label)
	}
}
