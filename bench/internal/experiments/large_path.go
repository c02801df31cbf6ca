package experiments

import "github.com/seambus/seambus/bench/internal/frame"

func largePath() frame.Experiment {
	return frame.Experiment{
		Name:     "large-path",
		Question: "What does an event of 200 kB cost on the whole path?",
		How: "The workload of \"wholepath\", with the README's setup and 600 events of 200 kB. They contain either random letters, or text that " +
			"compresses to about a third, as typical JSON does. Seambus compresses payloads with lz4. River uses the server's default, and " +
			"\"river with lz4\" has the same setting as Seambus on its column args. The bytes are all that the process allocates, with the driver " +
			"and the handler's decoded event. Seambus writes and reads each payload twice, in the outbox and in the log. River writes it once.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			of := func(name, suffix string, compressible bool) frame.Case {
				l := load{service: frame.Postgres, events: frame.Of(size, 4, 200, 600), bytes: largeBytes, compressible: compressible}
				return frame.Case{Name: name, Sides: []frame.Side{
					l.side("seambus"+suffix, viaSeambus{readme: true}.onSQL),
					l.side("river"+suffix, viaRiver{once: idWithBegin, fetch: shortFetch}.start),
					l.side("river with lz4"+suffix, viaRiver{once: idWithBegin, fetch: shortFetch, lz4: true}.start),
				}}
			}
			return []frame.Case{of("random letters", "", false), of("compressible text", ", compressible", true)}
		},
	}
}
