package cli

import (
	"strings"
	"testing"
)

func TestDescribeShowsARateLimitAndRefusesTwoForAGroup(t *testing.T) {
	t.Parallel()
	const file = "version: 1\ntransport: memory://\nsubscriptions:\n  orders/mail:\n    rate_limit: 2.5\n"
	for more, want := range map[string]string{
		"":                                     "2.5 events per second for the group",
		"  returns/mail:\n    rate_limit: 7\n": "the rate limit is 7, but orders/mail has 2.5",
	} {
		if _, out, errOut := call(t, "describe", "--config", writeConfig(t, file+more)); !strings.Contains(out+errOut, want) {
			t.Errorf("got %s%s, want %q", out, errOut, want)
		}
	}
}
