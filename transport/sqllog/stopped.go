package sqllog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport/internal/incident"
)

// stopped reports whether a limit keeps the partition from reading while it makes no progress.
func (o *ownership) stopped() (incident.Stop, bool) {
	var s incident.State
	s.Oldest, _ = o.mark.Low()
	switch cfg := o.member.transport.cfg; {
	case !o.more.Load() || o.leaving.Load():
	case o.mark.Gap() >= cfg.MaxGap:
		s.MaxGap = cfg.MaxGap
	case o.noMemory.Load():
		s.ReadAhead, s.Busy = o.member.sub.Account().BudgetBytes(), o.member.sub.Idle() == 0
	case int(o.held.Load()) > cfg.MaxWaiting/2: // as in room
		s.MaxWaiting = cfg.MaxWaiting
	}
	return o.watch.Check(s)
}

// logStop logs that the partition has stopped, if it has.
func (o *ownership) logStop() {
	if stop, stopped := o.stopped(); stopped && o.watch.MayLog() {
		m := o.member
		m.transport.cfg.logger.Warn("partition stopped behind an unfinished message", "topic", m.topic.name, "group", m.group,
			"partition", o.part, "position", stop.Oldest, stop.Limit, stop.Value, "remedy", stop.Remedy())
	}
}

// checkStops returns an error for each partition that has stopped.
func checkStops(all []*ownership) error {
	var errs []error
	for _, o := range slices.SortedFunc(slices.Values(all), func(a, b *ownership) int { return cmp.Compare(a.part, b.part) }) {
		if stop, stopped := o.stopped(); stopped {
			errs = append(errs, fmt.Errorf("group %q has stopped in partition %d of topic %q, because %s", o.member.group, o.part, o.member.topic.name, stop.Reason("position")))
		}
	}
	return errors.Join(errs...)
}
