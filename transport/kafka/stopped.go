package kafka

import (
	"fmt"
	"log/slog"

	"github.com/seambus/seambus/transport/internal/incident"
)

// stopped reports whether a limit keeps the partition from fetching while it makes no progress.
func (a *assignment) stopped() (incident.Stop, bool) {
	var s incident.State
	s.Oldest, _ = a.mark.Low()
	switch cfg := a.member.transport.cfg; {
	case !a.full.Load() || a.leaving.Load():
	case a.mark.Gap() >= cfg.MaxGap:
		s.MaxGap = cfg.MaxGap
	case a.held.Load() <= a.half() && a.memory.Full():
		s.ReadAhead, s.Busy = a.stream.account.BudgetBytes(), a.stream.saturated(true)
	default:
		s.MaxWaiting = cfg.MaxWaiting
	}
	return a.watch.Check(s)
}

// logStops logs which partitions have stopped.
func (m *member) logStops() {
	for _, a := range m.assignments(nil) {
		if stop, stopped := a.stopped(); stopped && a.watch.MayLog() {
			m.log(slog.LevelWarn, "partition stopped behind an unfinished message", slog.String("topic", a.stream.topic),
				slog.Int("partition", int(a.number)), slog.Int64("offset", stop.Oldest), slog.Int(stop.Limit, stop.Value),
				slog.String("remedy", stop.Remedy()))
		}
	}
}

// checkStop returns an error while the partition has stopped.
func (a *assignment) checkStop() error {
	stop, stopped := a.stopped()
	if !stopped {
		return nil
	}
	return fmt.Errorf("group %q has stopped in partition %d of topic %q, because %s", a.member.group, a.number, a.stream.topic, stop.Reason("offset"))
}
