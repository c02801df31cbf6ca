package main

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/chaos"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/examples/fulfillment/seam"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/transport"
)

// app connects the monolith, the broker and the service.
type app struct {
	options  options
	places   places
	broker   transport.Transport
	faults   *chaos.Chaos // nil without chaos
	clock    *clock
	incident *incident
	db       monolith.DB
	monolith *monolith.Monolith // nil if php is set
	php      *seam.Monolith     // replaces monolith if the configuration has an external queue; otherwise nil
	service  *service.Service

	otherRows int64 `wire:"-"` // rows that this process recorded and another one published, or that were repeated requests

	valid, refused atomic.Int64 `wire:"-"` // lines of this run; the databases also have those of earlier runs
}

// newPHP returns the PHP monolith if the configuration marks its queue as external. Otherwise it
// returns nil.
func newPHP(ctx context.Context, cfg *config.Config, db monolith.DB) (*seam.Monolith, error) {
	q, ok := external(cfg)
	if !ok {
		return nil, nil //nolint:nilnil // nil means that there is no such monolith
	}
	return seam.New(ctx, db, q)
}

func newChaos(o options, broker transport.Transport, php *seam.Monolith) *chaos.Chaos {
	if !o.chaos || php != nil {
		return nil
	}
	return chaos.New(o.seed, broker, contract.Orders.Name(), service.Group)
}

func newMonolith(
	ctx context.Context, cfg *config.Config, db monolith.DB, broker transport.Transport, faults *chaos.Chaos, php *seam.Monolith,
) (*monolith.Monolith, error) {
	if php != nil {
		return nil, nil //nolint:nilnil // php replaces it
	}
	if faults != nil {
		broker = faults.Around(broker)
	}
	keys := make(map[string]event.Keys)
	for topic, e := range cfg.Encryption {
		keys[topic] = event.KeyFiles(e.Keys)
	}
	return monolith.NewEncrypted(ctx, db, broker, keys)
}

func newService(
	ctx context.Context, o options, db service.DB, stack *config.Stack, faults *chaos.Chaos, c *clock, i *incident, php *seam.Monolith,
) (*service.Service, error) {
	watch := c.watch
	if faults != nil {
		watch = func(next message.HandlerFunc) message.HandlerFunc { return faults.Consumer(c.watch(next)) }
	}
	box, in := stack.Outbox("fulfillment"), stack.Inbox()
	if box == nil || in == nil {
		return nil, errors.New("the configuration lacks outboxes.fulfillment or inbox: see memory.yaml for an example")
	}
	opts := []bus.SubscribeOption{bus.WithMiddleware(watch)}
	if o.console != "" {
		opts = append(opts, bus.WithMiddleware(i.consumer), bus.WithOnDead(bus.HoldKey)) // so that the console shows held events
	}
	if php != nil {
		opts = append(opts, bus.WithDecoder(seam.Read))
	}
	s, err := service.On(ctx, db, stack.Bus(), box, in, opts...)
	if err == nil && o.console != "" {
		s.Depot = i.depot
	}
	return s, err
}

// owner is the side that changes orders: the monolith or its replacement in PHP.
type owner interface {
	Change(ctx context.Context, e contract.OrderStatusChanged) error
	Refuse(ctx context.Context, id string, raw []byte, reason error) error
}

func (a *app) owner() owner {
	if a.php != nil {
		return a.php
	}
	return a.monolith
}

// unsent returns the number of changes that the broker has not received.
func (a *app) unsent(ctx context.Context) (int64, error) {
	if a.php != nil {
		return a.php.Waiting(), nil
	}
	d, err := a.monolith.Outbox().Depth(ctx)
	return d.Pending + d.Held, err
}

// databases tells the report where both databases are.
func (a *app) databases() report.Places {
	p := report.Places{Kind: a.places.kind, Monolith: a.places.monolith, Service: a.places.service}
	if a.php != nil {
		p.Sent = seam.Sent
	}
	return p
}

// sides holds both running buses and the monolith's relay.
type sides struct {
	cancel context.CancelFunc
	done   []<-chan error
}

func (a *app) start(ctx context.Context) (*sides, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &sides{cancel: cancel}
	buses := []*bus.Bus{a.service.Bus()}
	if a.php == nil {
		buses = append(buses, a.monolith.Bus())
	}
	for _, b := range buses {
		done := s.run(func() error { return b.Run(ctx) })
		select {
		case <-b.Ready():
		case err := <-done:
			cancel()
			return nil, err
		}
	}
	if a.php == nil {
		s.run(func() error { return a.relay(ctx) })
	} else {
		s.run(func() error { return a.php.Run(ctx) })
	}
	return s, nil
}

func (s *sides) run(fn func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	s.done = append(s.done, done)
	return done
}

func (s *sides) stop() error {
	s.cancel()
	errs := make([]error, len(s.done))
	for i, done := range s.done {
		errs[i] = <-done
	}
	return errors.Join(errs...)
}

// relay runs the monolith's relay, and starts another one if chaos kills it.
func (a *app) relay(ctx context.Context) error {
	for ctx.Err() == nil {
		life, kill := context.WithCancel(ctx)
		if a.faults != nil {
			a.faults.Relay(kill)
		}
		err := a.monolith.Outbox().Run(life)
		kill()
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
