package report

import "github.com/seambus/seambus/bench/internal/frame"

// figure names a value of the report. Targets, pages and the chart all read their values through it.
type figure struct {
	experiment   string
	side, metric string
	// by is another side of the case. If it is set, the figure is the ratio of side to by.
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
		if c.Error != "" {
			continue
		}
		side, hasSide := c.Side(f.side)
		by, hasBy := c.Side(f.by)
		switch {
		case hasSide && f.by == "":
			return side.Of(f.metric)
		case hasSide && hasBy:
			return side.Ratio(by, f.metric)
		}
	}
	return frame.Spread{}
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
var figures = withDistance(withReplicas(withRiver(map[string]figure{
	"delay":       delay(ours, frame.P50),
	"delay.river": delay(river, frame.P50),
	"delay.p99":   delay(ours, frame.P99),

	"beside 7":  rate("ordinary-neighbours", "beside 7").over("alone"),
	"beside 99": rate("ordinary-neighbours", "beside 99").over("alone"),

	"idle.connections": {experiment: "ordinary-idle", side: ours, metric: "connections, empty"},
	"idle.blocks":      {experiment: "ordinary-idle", side: ours, metric: "blocks, full by empty"},

	"disk": {experiment: "wholepath", side: ours, metric: "GB at 10 events/s"},

	"mariadb.handle": rate("wholepath-mariadb", ours),
	"mariadb.each":   rate("wholepath-mariadb", oursEach),

	"kafka.handle":           rate("wholepath-kafka", ours),
	"kafka.watermill":        rate("wholepath-kafka", "watermill"),
	"kafka.handle/watermill": rate("wholepath-kafka", ours).over("watermill"),
	"kafka.writes/watermill": rate("wholepath-kafka", oursWrites).over("watermill"),

	"calls.call/handle": rate("wholepath-calls", oursCall).over(ours),
	"calls.call/river":  rate("wholepath-calls", oursCall).over(river),
	"calls.cpu.call":    {experiment: "wholepath-calls", side: oursCall, metric: frame.SessionCPU},

	"writes/river SQL": rate("wholepath", oursWrites).over(riverSQL),

	"trips.writes":    {experiment: "wholepath", side: oursWrites, metric: frame.Trips},
	"trips.handle":    {experiment: "wholepath", side: "seambus, WithPools", metric: frame.Trips},
	"trips.river":     {experiment: "wholepath", side: river, metric: frame.Trips},
	"trips.river SQL": {experiment: "wholepath", side: riverSQL, metric: frame.Trips},

	"mariadb.trips": {experiment: "roundtrips", side: ours, metric: "round trips"},

	"snapshot.old/none": {experiment: "snapshot", side: "old snapshot", by: "no snapshot", metric: "blocks/s"},

	"quiet.writes/handle": quiet(oursWrites, frame.P50).over("seambus, Send and Handle"),
	"quiet.trips.handle":  quiet(ours, frame.Trips),
	"quiet.cpu.handle":    quiet(ours, frame.SessionCPU),

	"redrive/live":      rate("recovery-redrive", "redrive, letters").over("live, letters"),
	"redrive.held/live": rate("recovery-redrive", "redrive, held events").over("live, held events"),
	"backfill/live":     rate("recovery-backfill", "backfill").over("live"),
	"redrive.ms":        {experiment: "recovery-ids", side: "postgres, many ids", metric: "ms/redrive"},

	"bulk":        rate("bulk", "Record"),
	"bulk/river":  rate("bulk", "Record").over(river),
	"sqlite":      rate("wholepath-sqlite", ours),
	"sqlite.each": rate("wholepath-sqlite", "seambus, Each"),
	"large/river": rate("large-path", "seambus").over("river"),
	"ten":         rate("ten-replicas", ours),
	"ten.river":   rate("ten-replicas", river),
	"ten/river":   rate("ten-replicas", ours).over(river),

	"large/river lz4":      rate("large-path", ours).over("river with lz4"),
	"large.text/river":     rate("large-path", "seambus, compressible").over("river, compressible"),
	"large.text/river lz4": rate("large-path", "seambus, compressible").over("river with lz4, compressible"),

	"idle.trips":       {experiment: "idle-trips", side: ours, metric: "round trips/s"},
	"idle.trips.river": {experiment: "idle-trips", side: river, metric: "round trips/s"},

	"watch.watcher/handler": {experiment: "watch-latency", side: "watcher", by: "handler", metric: frame.P50},
	"watch.added":           {experiment: "watch-idle", side: ours, metric: "added round trips/s"},
})))

// withDistance adds the figures of the experiments with a distant broker, such as "distant.SQS/watermill".
func withDistance(all map[string]figure) map[string]figure {
	const requests = "requests/event"
	for _, broker := range []string{"Kafka", "SQS"} {
		name, f := "distant."+broker, rate("distant", ours+", "+broker)
		all[name] = f
		for peer, side := range map[string]string{"watermill": "watermill, " + broker, "eight": "watermill, 8 forwarders, " + broker} {
			all[name+"."+peer], all[name+"/"+peer] = f.of(side), f.over(side)
		}
		all["busy key."+broker] = figure{experiment: "distant-busy-key", side: broker, metric: frame.Max}
	}
	for _, side := range []string{"backlog", "one key", "100 events/s", "10 events/s"} {
		all["sqs."+side] = rate("distant-sqs", side)
		all["sqs.requests."+side] = figure{experiment: "distant-sqs", side: side, metric: requests}
	}
	all["sqs.share"] = figure{experiment: "distant-sqs", side: "backlog", metric: "share of the calls"}
	all["sqs.requests"] = figure{experiment: "distant", side: ours + ", SQS", metric: requests}
	all["sqs.requests.watermill"] = all["sqs.requests"].of("watermill, 8 forwarders, SQS")
	return all
}

// withReplicas adds the figures of the experiment "replicas", such as "trips.3" and "trips.3.river".
func withReplicas(all map[string]figure) map[string]figure {
	for name, metric := range map[string]string{"trips.": frame.Trips, "cpu.": frame.PostgresCPU, "delay.": frame.P50, "connections.": "connections"} {
		for _, n := range []string{"1", "3", "10"} {
			f := figure{experiment: "replicas", side: ours + ", " + n, metric: metric}
			all[name+n], all[name+n+".river"] = f, f.of(river+", "+n)
		}
	}
	all["cpu.10/base"] = all["cpu.10"].over("v0.7.0, 10")
	all["delay.10/river"] = all["delay.10"].over(river + ", 10")
	return all
}

// withRiver adds the figures of the experiments that have both ways to use Seambus and both ways to use River.
func withRiver(all map[string]figure) map[string]figure {
	experiments := map[string]string{"": "wholepath", "far.": "wholepath-far", "producer.": "producer", "backlog.": "backlog", "groups.": "wholepath-groups"}
	for prefix, experiment := range experiments {
		for name, side := range map[string]string{"writes": oursWrites, "handle": ours, "river SQL": riverSQL} {
			all[prefix+name] = rate(experiment, side)
			all[prefix+name+"/river"] = rate(experiment, side).over(river)
		}
		all[prefix+"river"] = rate(experiment, river)
	}
	return all
}

func delay(side, metric string) figure {
	return figure{experiment: "ordinary-delay", side: side, metric: metric}
}

func quiet(side, metric string) figure {
	return figure{experiment: "wholepath-quiet", side: side, metric: metric}
}

func rate(experiment, side string) figure {
	return figure{experiment: experiment, side: side, metric: frame.Rate}
}
