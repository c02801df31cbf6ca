package incident_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/internal/incident"
)

func TestOnlyAPartitionWithoutProgressHasStopped(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name               string
		state              incident.State
		acks, nacks, moves bool // in each second
		want               string
	}{
		{name: "a key fails", state: incident.State{MaxWaiting: 9}, nacks: true, want: "max_waiting"},
		{name: "a key fails below the limits", nacks: true},
		{name: "a backlog moves beside a failing key", state: incident.State{MaxWaiting: 9}, acks: true, nacks: true},
		{name: "the workers are busy elsewhere", state: incident.State{MaxWaiting: 9}},
		{name: "the oldest message stays", state: incident.State{MaxGap: 9}, acks: true, want: "max_gap"},
		{name: "a slow key moves", state: incident.State{MaxGap: 9}, acks: true, moves: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w incident.Watch
			var stop incident.Stop
			for range 60 {
				if c.acks {
					w.Acked()
				}
				if c.nacks {
					w.Nacked()
				}
				if c.moves {
					c.state.Oldest++
				}
				await.Virtual(time.Second)
				stop, _ = w.Check(c.state)
			}
			if stop.Limit != c.want {
				t.Errorf("%s: stopped by %q, want %q", c.name, stop.Limit, c.want)
			}
		})
	}
}
