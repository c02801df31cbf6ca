package experiments

import "github.com/seambus/seambus/bench/internal/frame"

func largePath() frame.Experiment {
	return frame.Experiment{
		Name:     "large-path",
		Question: "What does an event of 200 kB cost on the whole path?",
		How: "The workload of \"wholepath\", with 600 events of 200 kB. The bytes are all that the process allocates, with the driver and the " +
			"handler's decoded event. Seambus writes and reads each payload twice, in the outbox and in the log. River writes it once.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 4, 200, 600), bytes: largeBytes}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				l.side("seambus", viaSeambus{}.onSQL), l.side("river", viaRiver{once: idWithBegin, fetch: shortFetch}.start),
			}}}
		},
	}
}
