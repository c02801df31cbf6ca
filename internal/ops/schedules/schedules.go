// Package schedules is what the console and the command do with a schedule of recurring events: find it by
// its name, show its latest events (latest.go), and run it now (run.go).
package schedules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/outbox"
)

// Schedule is a schedule, and the outbox that has it.
type Schedule struct {
	outbox.Schedule

	Service string
	Box     *outbox.Operator
}

// Off reports whether the schedule is turned off.
func (s *Schedule) Off() bool { return s.Rule == outbox.ScheduleOff }

// All returns the schedules of the services.
func All(ctx context.Context, services []fleet.Service) (all []Schedule, _ error) {
	for _, service := range services {
		for _, box := range service.Outboxes {
			found, err := box.Schedules(ctx)
			if err != nil {
				return nil, err
			}
			for _, s := range found {
				all = append(all, Schedule{s, service.Name, box.Operator})
			}
		}
	}
	return all, nil
}

// ErrUnknown is the error for a name that no schedule has.
var ErrUnknown = errors.New("no such schedule")

// Named returns the schedules with a name. If there is none, the error suggests another name.
func Named(all []Schedule, name string) ([]Schedule, error) {
	var names []string
	var found []Schedule
	for _, s := range all {
		if names = append(names, s.Name); s.Name == name {
			found = append(found, s)
		}
	}
	slices.Sort(names)
	switch similar := spelling.Nearest(name, names); {
	case len(found) > 0:
		return found, nil
	case similar != "":
		return nil, fmt.Errorf("%w: %.60q; did you mean %q?", ErrUnknown, name, similar)
	case len(names) > 0:
		return nil, fmt.Errorf("%w: %.60q; choose from: %s", ErrUnknown, name, strings.Join(slices.Compact(names), ", "))
	}
	return nil, fmt.Errorf("%w: %.60q; a schedule is listed once a process that declares it has started", ErrUnknown, name)
}
