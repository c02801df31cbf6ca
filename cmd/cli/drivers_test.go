package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// pigeon is a driver from another module. Its transport has no optional method.
type pigeon struct {
	Loft string `config:"loft,host"`

	opened *atomic.Pointer[transport.Needs]
}

func (*pigeon) Scheme() string { return "pigeon" }

func (p *pigeon) Open(_ context.Context, needs transport.Needs) (transport.Transport, error) {
	if _, err := needs.Database(""); err != nil {
		return nil, err
	}
	p.opened.Store(&needs)
	return pigeonPost{memory.New()}, nil
}

type pigeonPost struct{ transport.Transport }

func (pigeonPost) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "pigeon", Durable: true}
}

func TestCommandsWorkWithAnOutsideDriver(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	text := fmt.Sprintf(`version: 1
service: /shop
transport: pigeon://roof
databases: {main: {url: "sqlite://%s.db"}}
outboxes: {shop: {database: main}}
inbox: {database: main}
subscriptions: {orders/billing: {}}
`, file)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var opened atomic.Pointer[transport.Needs]
	driver := func() transport.Settings { return &pigeon{opened: &opened} }
	command := func(ctx context.Context, line string, out io.Writer) int {
		return run(ctx, append(strings.Fields(line), "--config", file), out, out, nil, driver)
	}
	for _, line := range []string{"migrate up", "check", "describe", "outbox status"} {
		var out bytes.Buffer
		if code := command(t.Context(), line, &out); code != exitOK {
			t.Fatalf("%s: exit code %d\n%s", line, code, &out)
		}
	}
	status := func(want int, text string) {
		t.Helper()
		await.Success(t, "status says "+text, func() error {
			var out bytes.Buffer
			if code := command(t.Context(), "status", &out); code != want || !regexp.MustCompile(text).MatchString(out.String()) {
				return fmt.Errorf("exit code %d\n%s", code, &out)
			}
			return nil
		})
	}
	cfg, err := (&configFlags{file: file, own: ownDrivers{driver}}).load()
	succeeds(t, err)
	stack, err := config.Open(t.Context(), cfg)
	succeeds(t, err)
	t.Cleanup(func() { stack.Close() })
	bus.Handle(stack.Bus(), tallyTopic, "billing", func(context.Context, tally) error { return nil })
	runEach(t, stack.Bus().Run)
	status(exitOK, `orders +0 +\S+ +1\n`)
	succeeds(t, stack.Bus().Shutdown(t.Context()))
	status(exitWrong, "The group has no live members")
	for line, readOnly := range map[string]bool{
		"relay": false, "drill all": false, "status": true, "verify": true, "metrics --listen 127.0.0.1:0": true,
		"console --listen 127.0.0.1:0 --verify-every 1h": true,
	} {
		opened.Store(nil)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan int, 1)
		go func() { ended <- command(ctx, line, io.Discard) }()
		await.That(t, line, func() bool { return opened.Load() != nil || len(ended) > 0 })
		cancel()
		if code, needs := <-ended, opened.Load(); needs == nil || needs.ReadOnly != readOnly {
			t.Errorf("%s: exit code %d, opened the transport with %+v, want ReadOnly %t", line, code, needs, readOnly)
		}
	}
}
