package fate_test

import (
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/fate"
)

func TestGapsAreThePeriodsInWhichNoGivenInboxHadTheGroup(t *testing.T) {
	t.Parallel()
	at := func(second int64) time.Time {
		if second == 0 {
			return time.Time{}
		}
		return time.Unix(second, 0)
	}
	ran := func(began, reached, retired int64) fate.Tenure {
		return fate.Tenure{Began: at(began), Reached: at(reached), Retired: at(retired)}
	}
	type inbox = []fate.Tenure
	back := inbox{ran(10, 16, 20), ran(60, 0, 0)}
	for name, c := range map[string]struct {
		inboxes []inbox
		want    []int64 // of 15, 18, 21, 25, 45 and 65
	}{
		"never retired":                {[]inbox{{ran(10, 0, 0)}}, nil},
		"still retired":                {[]inbox{{ran(10, 16, 20)}}, []int64{18, 21, 25, 45, 65}},
		"unknown backlog":              {[]inbox{{ran(10, 0, 20), ran(60, 0, 0)}}, []int64{15, 18, 21, 25, 45}},
		"moved back":                   {[]inbox{back}, []int64{18, 21, 25, 45}},
		"with the other inbox":         {[]inbox{back, {ran(22, 50, 58)}}, []int64{21}},
		"other one was not retired":    {[]inbox{back, {ran(22, 0, 0)}}, []int64{21}},
		"third inbox is omitted":       {[]inbox{back, {ran(22, 30, 40)}}, []int64{21, 45}},
		"middle inbox is omitted":      {[]inbox{{ran(60, 0, 0)}, {ran(10, 16, 20)}}, []int64{21, 25, 45}},
		"retirement was recorded late": {[]inbox{{ran(22, 0, 0)}, {ran(10, 16, 60)}}, nil},
		"own one was not retired":      {[]inbox{{ran(10, 0, 0)}, {ran(22, 30, 40)}}, nil},
	} {
		gaps := fate.GapsOf(c.inboxes[0], c.inboxes[1:]...)
		got := slices.DeleteFunc([]int64{15, 18, 21, 25, 45, 65}, func(second int64) bool { return !gaps.Contain(at(second)) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the gaps contain %v, want %v", name, got, c.want)
		}
	}
}
