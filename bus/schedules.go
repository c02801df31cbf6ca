package bus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/flow/outboxlink"
)

// checkSchedules returns the errors with which the schedules would end the bus just after its start.
func (b *execution) checkSchedules(ctx context.Context) error {
	errs := []error{b.refuseTwins()}
	for _, box := range slices.Concat(b.config.boxes, b.config.unrelayed) {
		errs = append(errs, outboxlink.Of(box).CheckSchedules(ctx))
	}
	return errors.Join(errs...)
}

// refuseTwins returns an error if two outboxes have a schedule whose events differ, and get the same ids.
// Groups would handle only one of them. Equal events do no harm.
func (b *execution) refuseTwins() error {
	boxes := slices.Concat(b.config.boxes, b.config.unrelayed)
	if len(boxes) < 2 {
		return nil
	}
	type twin struct{ outbox, content string }
	var errs []error
	first := make(map[outboxlink.Schedule]twin)
	for _, box := range boxes {
		for _, s := range outboxlink.Of(box).Schedules() {
			own := twin{box.Name(), s.Content}
			s.Content = ""
			if other, found := first[s]; !found {
				first[s] = own
			} else if other.content != own.content {
				errs = append(errs, fmt.Errorf("schedule %q produces the same IDs in outboxes %s and %s, so groups would handle only "+
					"one of their events per occurrence: %s",
					s.Name, other.outbox, own.outbox, outboxlink.TwinRemedy))
			}
		}
	}
	return errors.Join(errs...)
}
