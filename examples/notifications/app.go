package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/rest"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/examples/internal/web"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/examples/notifications/demo"
	"github.com/seambus/seambus/examples/notifications/live"
	"github.com/seambus/seambus/examples/notifications/page"
)

const (
	tokenEnv = "NOTIFICATIONS_TOKEN"
	// pulseEvery is how often browsers receive the age of the oldest unpublished event. The
	// messages also show that the connection works.
	pulseEvery = time.Second
)

// app holds the monolith and the service of the fulfillment example, and the page.
type app struct {
	options  options
	log      *slog.Logger
	monolith *monolith.Monolith
	service  *service.Service
	board    *board.Board
	hub      *live.Hub
}

// run serves until ctx ends.
func (a *app) run(ctx context.Context, tell io.Writer) error {
	token, err := web.Token(a.options.tokenFile, tokenEnv, tell)
	if err != nil {
		return err
	}
	ln, err := web.Listen(ctx, a.options.listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	h, err := a.handler(token)
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	fmt.Fprintf(tell, "orders, live: http://%s/\n", ln.Addr())
	return a.serve(ctx, ln, h)
}

// serve runs all parts until ctx ends. It stops them in three steps: first those that create
// changes, then the relays, and last those that receive events. So all events still reach the page.
func (a *app) serve(ctx context.Context, ln net.Listener, h http.Handler) error {
	var consumers, relays, producers parts
	consumerCtx := consumers.begin(context.WithoutCancel(ctx))
	consumers.run(func() error { return a.board.Bus().Run(consumerCtx) })
	consumers.run(func() error { return a.service.Bus().Run(consumerCtx) })
	for _, ready := range []<-chan struct{}{a.board.Bus().Ready(), a.service.Bus().Ready()} {
		select {
		case <-ready:
		case <-consumers.failed():
			return errors.Join(consumers.end(), ln.Close())
		}
	}
	consumers.run(func() error { return a.board.Follow(consumerCtx, a.hub, a.log) })
	relayCtx := relays.begin(context.WithoutCancel(ctx))
	relays.run(func() error { return a.monolith.Bus().Run(relayCtx) })
	relays.run(func() error { return a.monolith.Outbox().Run(relayCtx) })
	producerCtx := producers.begin(ctx)
	producers.run(func() error { return web.Serve(producerCtx, ln, h, a.log, a.hub.Close) })
	producers.run(func() error { return a.pulse(producerCtx) })
	if a.options.pace > 0 {
		producers.run(func() error {
			demo.Drive(producerCtx, a.monolith, a.options.pace, a.options.seed, a.log)
			return nil
		})
	}
	select {
	case <-ctx.Done():
	case <-consumers.failed():
	case <-relays.failed():
	case <-producers.failed():
	}
	return errors.Join(producers.end(), relays.end(), consumers.end())
}

// age returns the age of the oldest unpublished event in both outboxes.
func (a *app) age(ctx context.Context) (time.Duration, error) {
	one, err := a.monolith.Outbox().Age(ctx)
	if err != nil {
		return 0, err
	}
	other, err := a.service.Outbox().Age(ctx)
	return max(one, other), err
}

// pulse sends the age of the oldest unpublished event to all browsers, once a second.
func (a *app) pulse(ctx context.Context) error {
	type beat struct {
		Age   float64 `json:"age"`
		Error bool    `json:"error,omitempty"`
	}
	tick := time.NewTicker(pulseEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		age, err := a.age(ctx)
		a.hub.Pulse(beat{age.Seconds(), err != nil})
	}
}

// handler returns the routes of the page, the event stream, the REST API for orders, and the health
// checks.
func (a *app) handler(token string) (http.Handler, error) {
	mux := http.NewServeMux()
	if err := page.Register(mux, a.board); err != nil {
		return nil, err
	}
	mux.Handle("GET /events", a.hub.Stream(a.board.Snapshot))
	rest.New(a.monolith, a.service, a.monolith.Outbox().Age, token).Register(mux)
	web.Health(mux, a.board.Bus().Health, a.monolith.Bus().Health, a.service.Bus().Health,
		web.Required("board", a.board.Ready), web.Optional("table", a.board.Synced), web.Optional("cache", a.board.CacheReady),
		web.Publishes("outboxes", a.age))
	return web.Routes(mux), nil
}
