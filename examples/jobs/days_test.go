package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The test begins on 1 October 2000. Berlin's clocks show 02:30 twice on the 29th. Each day begins at
// noon with a deployment, and its effects are checked at the next noon.
func TestEachJobHasItsEffectsFor45Days(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sleepUntil(october(1, 12, 0))
		k := bustest.New(t, bustest.WithConfig("seambus.yaml"), bustest.WithRealRetention())
		a := newApplication(t, k)

		a.startWeb() // before the worker's first start
		a.ask("PUT /invoices/acme/2000-10")
		a.order("first", 0)
		a.ask("POST /exports/cancelled")
		a.ask("DELETE /exports/cancelled")
		await.Virtual(time.Minute)
		a.deploy()

		for day := 1; day <= 45; day++ {
			a.work(day)
			if day == 31 { // the cache must notice this night's invoice
				sleepUntil(october(32, 3, 1))
				must(t, a.shows("/balances/acme", "1800"))
			}
			a.stopWeb() // an idle watcher would cost most of this test's time
			sleepUntil(october(day+1, 12, 0))
			a.deploy()
			if err := a.check(day); err != nil {
				t.Fatalf("day %d:\n%v", day, err)
			}
		}
		must(t, a.shows("/exports/cancelled", `{"State":"cancelled","Done":0,"Result":""}`))
		k.DeadLettered().Want(2)
		k.DeadLettered().Key("invalid").Want(1)
		k.DeadLettered().Topic("webhooks").Want(1)
		var videos int
		must(t, k.DB().QueryRow(`SELECT count(*) FROM videos`).Scan(&videos))
		if videos != len(a.readyAt) {
			t.Errorf("%d videos are stored, want %d", videos, len(a.readyAt))
		}
		if n := a.crashes.Load(); n != 45 {
			t.Errorf("%d crashes, want one each day", n)
		}
	})
}

func october(day, hour, minute int) time.Time {
	return time.Date(2000, time.October, day, hour, minute, 0, 0, time.UTC)
}

func sleepUntil(t time.Time) { await.Virtual(time.Until(t)) }

// application is a web process and a worker. Each has the relay of one outbox.
type application struct {
	*world

	k       *bustest.Kit
	service Service
	common  []bus.Option
	worker  *bus.Bus
	stopWeb func()
	crashes atomic.Int64
}

func newApplication(t *testing.T, k *bustest.Kit) *application {
	execute(t, k, tables)
	// Fewer sweeps and goroutines save processor time. Each start still sweeps.
	in, err := inbox.New(k.DB(), inbox.WithSweepInterval(48*time.Hour))
	must(t, err)
	a := &application{world: newWorld(t), k: k, service: newService(k), common: []bus.Option{bus.WithInbox(in), bus.WithConcurrency(4)}}
	a.worker, err = bus.New(k.Transport(), append(slices.Concat(a.common, k.BusOptions()), bus.WithOutbox(k.Outbox()))...)
	must(t, err)
	a.service.Worker(a.worker, Remote{Client: &http.Client{Transport: a.world}, URL: "http://remote.test"})
	return a
}

// start runs a process, and counts its crashes.
func (a *application) start(process func(context.Context) error) {
	started := false
	a.k.Run(func(ctx context.Context) error {
		if started {
			a.crashes.Add(1)
		}
		started = true
		return process(ctx)
	})
	synctest.Wait()
}

func (a *application) startWeb() {
	var routes atomic.Value
	needed, stop := context.WithCancel(a.t.Context())
	a.stopWeb = stop
	a.start(func(ctx context.Context) error {
		b, err := bus.New(a.k.Transport(), append(slices.Clone(a.common), bus.WithOutbox(a.service.Bulk))...)
		if err != nil {
			return err
		}
		routes.Store(a.service.Web(b))
		defer context.AfterFunc(needed, func() { _ = b.Shutdown(ctx) })()
		err = b.Run(ctx)
		<-ctx.Done() // the kit allows no process to end by itself
		return err
	})
	a.web = func(r *http.Request) *http.Response { return serve(routes.Load().(http.Handler), r) }
}

// deploy saves the schedules again before the worker runs, as a service that loads them from a file.
func (a *application) deploy() {
	a.k.Stop()
	a.startWeb()
	a.ask("PUT /schedules/interval?rule=@every+24h")
	a.ask("PUT /schedules/berlin?rule=30+2+*+*+*&zone=Europe/Berlin")
	a.start(func(ctx context.Context) error { return a.worker.Clone().Run(ctx) })
}

func (a *application) work(day int) {
	id := fmt.Sprint(day)
	points := []bustest.Point{bustest.Claimed, bustest.Sent, bustest.Marked, bustest.Delivered, bustest.Called, bustest.Handled, bustest.InboxCommitted, bustest.Acked}
	a.k.CrashAt(points[day%len(points)])
	a.k.Duplicate(2)
	if day%3 == 1 { // these days meet each point of a crash
		a.order(id, 90*time.Second)
	}
	for range 2 {
		a.ask("PUT /documents/%s", id)
		await.Virtual(40 * time.Second)
	}
	a.expect("document "+id, "indexed")
	await.Virtual(5 * time.Minute)
	a.ask("GET /balances/acme") // fills the cache

	switch day {
	case 3: // a part of a batch never succeeds
		a.ask("POST /newsletters/incomplete?to=invalid&to=dan")
		a.expect("mail to dan", "news")
		a.expect("newsletter incomplete", "1 missing")
		await.Virtual(10 * time.Minute)
	case 8: // an hour without the network
		a.locked(func() { a.offline = true })
		a.ask("POST /passwords/eva")
		a.expect("mail to eva", "your password")
		for tenant := range 20 {
			a.webhooks(fmt.Sprint(tenant), "offline", "placed")
		}
		await.Virtual(time.Hour)
		a.locked(func() { a.offline = false })
	case 12: // requests only record for 23 hours, so webhooks and all schedules are late
		a.ask("POST /webhooks/dead/1/placed")
		await.Virtual(time.Minute)
		a.k.Stop()
		a.webhooks("acme", "late", "1", "2", "3")
		sleepUntil(october(day+1, 11, 0))
		a.webhooks("acme", "late", "4")
		a.deploy()
	}
}

func (a *application) check(day int) error {
	berlin, balance := october(day+1, 0, 30), "900"
	if day+1 > 29 {
		berlin = october(day+1, 1, 30)
	}
	if day+1 > 31 {
		balance = "1800"
	}
	a.expect("report berlin", berlin.Format(time.DateTime))
	a.expect("report interval", october(day+1, 0, 0).Format(time.DateTime))
	return errors.Join(a.compare(), a.shows("/balances/acme", balance), a.shows(fmt.Sprint("/exports/", day-(day-1)%3), completeExport))
}
