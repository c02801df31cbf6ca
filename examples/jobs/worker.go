package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

// Worker registers all handlers, and the nightly schedule.
func (s Service) Worker(b *bus.Bus, remote Remote) {
	Billing{s.Outbox, s.Bulk}.Register(b)
	bus.Subscribe(b, Indexing, "search", bus.Call(call[IndexDue](remote), nil))
	bus.Handle(b, Ticks, "schedules", Schedules{s.Outbox}.OnTick)
	bus.Subscribe(b, Reports, "reports", bus.Call(call[ReportDue](remote), nil))
	s.registerMailer(b, call[MailDue](remote))
	bus.Subscribe(b, Batches, "fan-in", bus.On(FanIn{s.Outbox}.OnDeadline), bus.On(s.tellEditor))
	Sender{Post: remote.webhook}.Register(b)
	Poller{Outbox: s.Outbox, Ask: call[PollDue](remote)}.Register(b)
	Exporter{DB: s.DB, Outbox: s.Outbox, Upload: call[PageDue](remote)}.Register(b)
}

// Remote stands for all other systems: the providers, and the endpoints of tenants. It posts each job
// to URL/<type of the event>. If URL is empty, it only logs the job.
type Remote struct {
	URL    string
	Client *http.Client
}

// call returns a first step for bus.Call that gives a job to its provider, and returns the answer.
func call[E event.Event](r Remote) func(context.Context, E) (string, error) {
	return func(ctx context.Context, e E) (string, error) {
		res, err := r.post(ctx, e)
		if err != nil {
			return "", bus.Unavailable(err)
		}
		defer func() { _ = res.Body.Close() }()
		answer, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
		return string(answer), errors.Join(ErrorOf(res), err)
	}
}

// webhook never returns bus.Unavailable, because one tenant's endpoint must not stop the others.
func (r Remote) webhook(ctx context.Context, e WebhookDue) error {
	res, err := r.post(ctx, e)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("the endpoint answered %d", res.StatusCode)
	}
	return nil
}

func (r Remote) post(ctx context.Context, e event.Event) (*http.Response, error) {
	if r.URL == "" {
		log.Printf("%s %+v", e.EventType(), e)
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("logged"))}, nil
	}
	body, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL+"/"+e.EventType(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Idempotency-Key", bus.IdempotencyKey(ctx))
	return r.Client.Do(req)
}
