package experiments

import (
	"fmt"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

func growth() frame.Experiment {
	return frame.Experiment{
		Name:     "growth",
		Question: "Do rate and memory stay the same with many times the work?",
		How: "Like \"drain\" with growing numbers of rows and 1,000 keys. A broker call takes 2 ms for a batch. For the " +
			"forwarder, which sends one message at a time, it takes no time. The rate counts rows that were published " +
			"and marked, until the relay stops: a relay may hold 10,000 rows in memory, so the last publish of a " +
			"short run says little about a long run. Long runs include checkpoints and vacuums of the database; short " +
			"ones end before. Resident memory is the peak of the measuring process (Linux), including the checks and " +
			"Go's runtime. Memory from filling the table is returned to the system first, as far as Go does this.",
		Metric: frame.Marked, Axis: "events", Log: true,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, service := range bothServers {
				for _, n := range frame.Of(size, []int{100, 2000}, []int{2000, 20_000}, []int{10_000, 100_000, 1_000_000}) {
					cases = append(cases, growthCase(size, service, n))
				}
			}
			return cases
		},
	}
}

func growthCase(size frame.Size, service string, n int) frame.Case {
	slow := brokerKind{name: "2 ms, batches", delay: 2 * time.Millisecond}
	c := frame.Case{Needs: needs(service), Name: fmt.Sprintf("%s, %d events", service, n), X: float64(n), Sides: []frame.Side{
		{Name: service + ": seambus", Run: drainSeambus(service, slow, n)},
	}}
	if n <= 100_000 || size == frame.Long { // the peer would need minutes for a million
		c.Sides = append(c.Sides, frame.Side{Name: service + ": forwarder, best", Run: drainForwarder(service, brokerKind{}, n, stand.Best(service))})
	}
	return c
}
