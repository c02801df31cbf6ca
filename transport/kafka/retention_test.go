package kafka_test

import (
	"testing"
	"time"
)

func TestRetentionIsTheTopicsOwn(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	tr := c.open(t)
	for _, tc := range []struct {
		setting, value string
		want           time.Duration
	}{
		{"retention.ms", "3600000", time.Hour},
		{"retention.ms", "-1", -1},
		{"cleanup.policy", "compact", -1},
	} {
		name := unique("kept-")
		if _, err := c.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{tc.setting: &tc.value}, name); err != nil {
			t.Fatal(err)
		}
		c.awaitTopic(t, name)
		if got, err := tr.Retention(t.Context(), name); err != nil || got != tc.want {
			t.Errorf("%s=%s: %v, %v; want %v", tc.setting, tc.value, got, err, tc.want)
		}
	}
}
