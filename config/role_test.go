package config_test

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

func TestProcessMustRunExactlyThePartOfTheFileThatItsRoleHas(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const file = `
version: 1
service: shop
transport: sql://main
databases: {main: {url: "sqlite://%s/shop.db"}}
outboxes: {default: {}}
schedules: {nightly: {cron: "0 2 * * *"}}
inbox: {database: main}
subscriptions: {orders/billing: {timeout: 1s}}
watch: [orders]
`
	web, worker := []config.Option{config.WithoutHandlers()}, []config.Option{config.WithoutWatchers()}
	for name, c := range map[string]struct {
		role    []config.Option
		group   string
		watches bool
		refusal string
	}{
		"web":                          {web, "", true, ""},
		"worker":                       {worker, "billing", false, ""},
		"only records":                 {[]config.Option{web[0], worker[0]}, "", false, ""},
		"web without its watcher":      {web, "", false, `"orders" is not watched by this program`},
		"worker without its handler":   {worker, "", false, "orders/billing: is not handled by this program"},
		"web with a handler":           {web, "billing", true, "orders/billing: is handled by a process with config.WithoutHandlers"},
		"web with an unlisted handler": {web, "mail", true, "orders/mail: is handled by a process with config.WithoutHandlers"},
		"worker with a watcher":        {worker, "billing", true, `"orders" is watched by a process with config.WithoutWatchers`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := configtest.Open(t, fmt.Sprintf(file, t.TempDir()), c.role...)
			if c.group != "" {
				bus.Handle(s.Bus(), configtest.Orders(), c.group, func(context.Context, configtest.Placed) error { return nil })
			}
			if c.watches {
				bus.Watch(s.Bus(), configtest.Orders(), func(context.Context, configtest.Placed) {})
			}
			err := runUntilReady(t, s)
			if c.refusal == "" && err != nil {
				t.Fatal(err)
			}
			configtest.WantAll(t, fmt.Sprint(err), c.refusal)
		})
	}
}

// runUntilReady stops s as soon as it is ready.
func runUntilReady(t *testing.T, s *config.Stack) error {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	return s.RunWith(ctx, func(ctx context.Context) error {
		select {
		case <-s.Bus().Ready():
			stop()
		case <-ctx.Done():
		}
		return nil
	})
}

func TestTransportAndDescriptionOfTheFileKeepTheSubscriptionsOfOtherRoles(t *testing.T) {
	t.Parallel()
	const file = `
version: 1
transport: {third: {planet: mars, token: "${env:TOKEN}", moons: [{name: deimos}, {name: phobos}]}}
subscriptions: {orders/billing: {}}
`
	opened := make(chan transport.Needs, 1)
	c, err := config.Parse("seambus.yaml", []byte(file), config.WithEnvironment([]string{"TOKEN=hunter2"}), config.WithoutHandlers(),
		config.WithDrivers(func() transport.Settings { return &third{opened: opened} }))
	if err != nil {
		t.Fatal(err)
	}
	if described, err := c.Describe(); err != nil || len(described.Subscriptions) != 1 {
		t.Errorf("the file has %v, with the error %v", described.Subscriptions, err)
	}
	s, err := config.Open(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if known, own := (<-opened).Subscriptions, s.Describe().Subscriptions; len(known) != 1 || len(own) != 0 {
		t.Errorf("the transport knows %v, want one; the process has %v, want none", known, own)
	}
}

func TestWebProcessOnMemoryLeavesItsEventsToTheWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := fmt.Sprintf(`
version: 1
transport: memory
databases: {main: {url: "sqlite://%s/shop.db"}}
outboxes: {default: {}}
inbox: {database: main}
subscriptions: {orders/billing: {}}
`, t.TempDir())
		run := func(s *config.Stack) {
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- s.Run(ctx) }()
			<-s.Bus().Ready()
			t.Cleanup(func() {
				stop()
				if err := <-ended; err != nil {
					t.Error(err)
				}
			})
		}
		web, recorded := configtest.Open(t, file, config.WithoutHandlers()), int64(0)
		record := func() {
			for range 32 {
				recorded++
				noError(t, web.Outbox("").InTx(t.Context(), func(tx *sql.Tx) error {
					return web.Outbox("").Record(t.Context(), tx, configtest.Orders(), configtest.Placed{OrderID: recorded})
				}))
			}
			await.Virtual(time.Minute)
		}
		run(web)
		record() // before the worker runs

		var handled atomic.Int64
		worker := configtest.Open(t, file)
		bus.Handle(worker.Bus(), configtest.Orders(), "billing", func(context.Context, configtest.Placed) error { handled.Add(1); return nil })
		run(worker)
		record()
		if handled.Load() != recorded {
			t.Errorf("the worker has handled %d of %d events", handled.Load(), recorded)
		}
	})
}
