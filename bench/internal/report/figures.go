package report

import (
	"strings"

	"github.com/seambus/seambus/bench/internal/frame"
)

// figure names a value of the report. Targets, pages and the chart all read their values through it.
type figure struct {
	experiment string
	// setting is the beginning of the case's name, and side the full name of a side in it.
	setting, side string
	metric        string
	// by is another side of the case. If it is set, the figure is the ratio of side to by.
	// A name that ends in * means the fastest side whose name begins like it.
	by string
}

// of returns the same measurement of another side, without a ratio.
func (f figure) of(side string) figure {
	f.side = side
	f.by = ""
	return f
}

// over returns the ratio of the figure to another side.
func (f figure) over(by string) figure {
	f.by = by
	return f
}

// value returns a figure. Its N is zero if it was not measured, or if its case has failed.
func (r *Report) value(f figure) frame.Spread {
	result := r.result(f.experiment)
	if result == nil {
		return frame.Spread{}
	}
	for _, c := range result.Cases {
		if !strings.HasPrefix(c.Name, f.setting) || c.Error != "" {
			continue
		}
		side, hasSide := sideOf(&c, f.side)
		by, hasBy := sideOf(&c, f.by)
		switch {
		case hasSide && f.by == "":
			return side.Of(f.metric)
		case hasSide && hasBy:
			return side.Ratio(by, f.metric)
		}
	}
	return frame.Spread{}
}

func sideOf(c *frame.CaseResult, name string) (fastest *frame.SideResult, found bool) {
	prefix, several := strings.CutSuffix(name, "*")
	if !several {
		return c.Side(name)
	}
	for i := range c.Sides {
		s := &c.Sides[i]
		if strings.HasPrefix(s.Name, prefix) && (fastest == nil || s.Of(frame.Rate).Median > fastest.Of(frame.Rate).Median) {
			fastest = s
		}
	}
	return fastest, fastest != nil
}

// Names of sides.
const (
	ours       = "seambus"
	oursEach   = "seambus, Each"
	oursCall   = "seambus, Call"
	oursWrites = "seambus, Writes"
	river      = "river"
	riverSQL   = "river, SQL"
	riverQuiet = "river, cooldown 1 ms"
)

// figures has the names by which the templates in pages, the targets and the chart ask for a figure.
var figures = withRiver(map[string]figure{
	"mariadb.handle":  rate("wholepath-mariadb", ours),
	"mariadb.each":    rate("wholepath-mariadb", oursEach),
	"kafka":           rate("wholepath-kafka", ours),
	"kafka/watermill": rate("wholepath-kafka", ours).over("watermill"),

	"calls.call":        rate("wholepath-calls", oursCall),
	"calls.handle":      rate("wholepath-calls", ours),
	"calls.river":       rate("wholepath-calls", river),
	"calls.call/handle": rate("wholepath-calls", oursCall).over(ours),
	"calls.call/river":  rate("wholepath-calls", oursCall).over(river),

	"trips.writes":    {experiment: "wholepath", side: oursWrites, metric: frame.Trips},
	"trips.handle":    {experiment: "wholepath", side: ours, metric: frame.Trips},
	"trips.river":     {experiment: "wholepath", side: river, metric: frame.Trips},
	"trips.river SQL": {experiment: "wholepath", side: riverSQL, metric: frame.Trips},

	"far.delay.writes":   {experiment: "wholepath-far", side: oursWrites, metric: frame.Delay},
	"far.delay.river":    {experiment: "wholepath-far", side: river, metric: frame.Delay},
	"backlog.each/river": rate("backlog", oursEach).over(river),

	"wal":           {experiment: "wholepath", side: ours, metric: "WAL B/event"},
	"kafka.wal":     {experiment: "wholepath-kafka", side: ours, metric: "WAL B/event"},
	"mariadb.trips": {experiment: "roundtrips", side: ours, metric: "round trips"},

	"snapshot.old":  {experiment: "snapshot", side: "old snapshot", metric: "blocks/s"},
	"snapshot.none": {experiment: "snapshot", side: "no snapshot", metric: "blocks/s"},

	"quiet.writes/handle": quiet(oursWrites, frame.P50).over("seambus, Send and Handle"),
	"quiet.writes":        quiet(oursWrites, frame.P50),
	"quiet.handle":        quiet(ours, frame.P50),
	"quiet.river":         quiet(riverQuiet, frame.P50),
	"quiet.trips.writes":  quiet(oursWrites, frame.Trips),
	"quiet.trips.handle":  quiet(ours, frame.Trips),
	"quiet.trips.river":   quiet(riverQuiet, frame.Trips),
	"quiet.cpu.writes":    quiet(oursWrites, frame.SessionCPU),
	"quiet.cpu.handle":    quiet(ours, frame.SessionCPU),
	"quiet.cpu.river":     quiet(riverQuiet, frame.SessionCPU),

	"topics.cpu":      {experiment: "topics", side: "200 topics", by: "one topic", metric: frame.MachineCPU},
	"topics.latency":  {experiment: "topics-latency", side: "200 topics", by: "one topic", metric: frame.P50},
	"idle.goroutines": {experiment: "topics-idle", side: ours, metric: "goroutines"},
	"idle.memory":     {experiment: "topics-idle", side: ours, metric: "RSS without code MiB"},
	"idle.trips":      {experiment: "topics-idle", side: ours, metric: "round trips/s"},

	"watch.watcher":         {experiment: "watch-latency", side: "watcher", metric: frame.P50},
	"watch.handler":         {experiment: "watch-latency", side: "handler", metric: frame.P50},
	"watch.watcher/handler": {experiment: "watch-latency", side: "watcher", by: "handler", metric: frame.P50},
	"watch.added":           {experiment: "watch-idle", side: ours, metric: "added round trips/s"},
	"watch.alone":           {experiment: "watch-idle", side: ours, metric: "round trips/s with only a watcher"},

	"chain":              rate("chain", ours),
	"chain/watermill":    rate("chain", ours).over("watermill"),
	"rabbitmq":           rate("rabbitmq", ours),
	"rabbitmq/watermill": rate("rabbitmq", ours).over("watermill-amqp*"),
	"sqs":                rate("sqs", ours),
	"sqs/watermill":      rate("sqs", ours).over("watermill-aws"),
	"sqs.calls":          {experiment: "sqs", side: ours, metric: frame.Calls},

	"saga.postgres":    sagaCost("many", frame.Postgres),
	"saga.mariadb":     sagaCost("many", frame.MariaDB),
	"console.postgres": {experiment: "console", setting: frame.Postgres, side: "key", metric: frame.P50},
	"console.mariadb":  {experiment: "console", setting: frame.MariaDB, side: "key", metric: frame.P50},

	"console.postgres.p99": {experiment: "console", setting: frame.Postgres, side: "key", metric: frame.P99},
	"console.mariadb.p99":  {experiment: "console", setting: frame.MariaDB, side: "key", metric: frame.P99},
})

// withRiver adds the figures of the experiments that have both ways to use Seambus and both ways to use River.
func withRiver(all map[string]figure) map[string]figure {
	experiments := map[string]string{"": "wholepath", "far.": "wholepath-far", "producer.": "producer", "backlog.": "backlog", "groups.": "wholepath-groups"}
	for prefix, experiment := range experiments {
		for name, side := range map[string]string{"writes": oursWrites, "handle": ours, "river SQL": riverSQL} {
			all[prefix+name] = rate(experiment, side)
			all[prefix+name+"/river"] = rate(experiment, side).over(river)
		}
		all[prefix+"river"] = rate(experiment, river)
		all[prefix+"writes/river SQL"] = rate(experiment, oursWrites).over(riverSQL)
	}
	return all
}

func quiet(side, metric string) figure {
	return figure{experiment: "wholepath-quiet", side: side, metric: metric}
}

func rate(experiment, side string) figure {
	return figure{experiment: experiment, side: side, metric: frame.Rate}
}

func sagaCost(open, service string) figure {
	return figure{experiment: "saga", setting: open + ", " + service, side: "by hand", by: "saga", metric: frame.Rate}
}
