package bus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/private"
)

// background runs the relays and the inbox sweeps while the subscriptions are open.
type background struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
	mu     sync.Mutex
	errs   []error
}

func (b *execution) startBackground(ctx context.Context, hold func(topic string) error, failed chan<- error) *background {
	bg := new(background)
	ctx, bg.cancel = context.WithCancel(ctx)
	start := func(what string, run func(context.Context) error) {
		bg.wg.Go(func() {
			err := run(ctx)
			if err == nil && ctx.Err() == nil {
				err = errors.New("ended early")
			}
			if err == nil {
				return
			}
			err = fmt.Errorf("%s: %w", what, err)
			bg.mu.Lock()
			bg.errs = append(bg.errs, err)
			bg.mu.Unlock()
			report(failed, nil)
		})
	}
	for name, standIn := range b.transport.Waiting() {
		start("transport "+name, standIn.Refusal)
	}
	for _, box := range b.config.boxes {
		link := outboxlink.Of(box)
		link.Log.Lend(b.config.logger)
		start("relay "+box.Name(), func(ctx context.Context) error { return link.Run(ctx, hold) })
	}
	for _, box := range b.config.unrelayed {
		link := outboxlink.Of(box)
		link.Log.Lend(b.config.logger)
		bg.wg.Go(func() { link.WatchDatabase(ctx) })
		start("outbox "+box.Name(), box.RunSchedules)
	}
	for _, in := range b.inboxes() {
		start("inbox sweep", in.Run)
	}
	if in := b.config.retiredIn; in != nil && len(b.config.retired) > 0 { // also if no subscription is left
		bg.wg.Go(func() { private.Of(in).RunRetirements(ctx, in, b.config.retired) })
	}
	if payloads := b.config.payloads; payloads != nil {
		bg.wg.Go(func() { payloads.Run(ctx, b.transport, b.config.logger) })
	}
	for _, s := range b.effective {
		for _, c := range s.checks {
			bg.wg.Go(func() { c.Watch(ctx) })
		}
	}
	b.host.ShareRates(start)
	return bg
}

// wait waits until the background work has ended and returns its errors.
func (bg *background) wait() error {
	bg.wg.Wait()
	return errors.Join(bg.errs...)
}

// inboxes returns the inboxes of all subscriptions, each once.
func (b *Bus) inboxes() []*inbox.Inbox {
	var all []*inbox.Inbox
	for _, s := range b.effective {
		if in := s.Settings.Inbox; in != nil && !slices.Contains(all, in) {
			all = append(all, in)
		}
	}
	return all
}
