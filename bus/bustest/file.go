package bustest

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/kitlink"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// WithConfig applies the settings in your service's config file, such as retry, on_dead, timeout
// and require_tx. The kit opens the file as seambus.Open does, and [New] fails the test with the
// same errors. It substitutes its own broker, empty databases, encryption keys and payload store, so
// the test needs none of the service's drivers, servers or secrets. The broker keeps the size limit of
// the file's transport.
//
// The file overrides [WithBus] and [WithOutbox], just as it overrides config.WithBusOptions in the
// service, and handler options also apply as they do there. opts are passed to [config.Load]: use
// config.WithSet to change a setting for one test, and config.WithDrivers to validate the broker
// settings too. The kit reads only the variables passed with config.WithEnvironment, and a setting
// whose reference has no value keeps its default.
//
// The test log lists each setting that behaves differently than in the service. A test may register
// only some of the file's subscriptions, but [Kit.Start] fails if an unregistered one looks like a
// misspelling of a registered one.
//
// The file does not apply to a bus or outbox that the test creates itself.
func WithConfig(file string, opts ...config.Option) Option {
	return option(func(c *settings) { c.file = &serviceFile{file, opts} })
}

// serviceFile has the arguments of [WithConfig].
type serviceFile struct {
	path string
	opts []config.Option
}

// Stack returns the stack that the kit opened from the config file, so that you can look up an
// outbox or database by name. The kit runs and closes it. Stack fails the test if the kit was
// created without [WithConfig].
func (k *Kit) Stack() *config.Stack {
	k.tb.Helper()
	if k.stack == nil {
		k.tb.Fatalf(`bustest: Stack needs the service's file: pass bustest.WithConfig("seambus.yaml") to New`)
	}
	return k.stack
}

// openFile creates the bus, the outboxes and the inbox of the service's file.
func (k *Kit) openFile(busOpts []bus.Option, boxOpts []outbox.Option) error {
	k.tb.Helper()
	parts := &kitlink.Replacements{
		Transport: k.outer, SQLite: k.server == nil, Keys: testKeys{}, Note: func(text string) { k.tb.Logf("bustest: %s", text) },
		Payloads: &k.payloads, Limit: func(limits map[string]transport.Limits) { k.outer.limits = limits },
	}
	own := []config.Option{config.WithEnvironment(nil), replacer{config.WithBusOptions(append(busOpts, partial{bus.WithOutbox()})...), parts}}
	cfg, err := k.cfg.file.load(own) // for the names of its outboxes, which the kit's options need
	if err != nil {
		return err
	}
	if k.cfg.noInbox && cfg.Inbox != nil {
		return fmt.Errorf("WithoutInbox conflicts with the inbox setting in %s: remove one of them", k.cfg.file.path)
	}
	names := outboxNames(cfg)
	for _, name := range names { // the kit's databases have only tables with the default prefix
		own = append(own, config.WithOutboxOptions(name, boxOpts...), config.WithOutboxOptions(name, outbox.WithMigrate()))
	}
	if names == nil {
		box, err := outbox.New(k.db, k.outer, boxOpts...)
		if err != nil {
			return err
		}
		k.boxes, own = append(k.boxes, box), append(own, config.WithBusOptions(bus.WithOutbox(box)))
	}
	if cfg, err = k.cfg.file.load(own); err != nil {
		return err
	}
	main := cmp.Or(cfg.InboxDatabase(), cfg.OutboxDatabase(cmp.Or(names...)))
	parts.Database = func(name string) *sql.DB {
		if main = cmp.Or(main, name); name == main {
			return k.db
		}
		return k.NewDB()
	}
	if k.stack, err = config.Open(context.Background(), cfg); err != nil {
		return err
	}
	return k.adoptStack(cfg)
}

func (f *serviceFile) load(first []config.Option) (*config.Config, error) {
	return config.Load(f.path, slices.Concat(first, f.opts)...)
}

// outboxNames returns the names of the file's outboxes. The first is that of [Kit.Outbox].
func outboxNames(cfg *config.Config) []string {
	names := slices.Sorted(maps.Keys(cfg.Outboxes))
	if i := slices.Index(names, "default"); i > 0 {
		names[0], names[i] = names[i], names[0]
	}
	return names
}

// adoptStack makes the parts of the opened file those of the kit.
func (k *Kit) adoptStack(cfg *config.Config) error {
	k.tb.Helper()
	k.tb.Cleanup(func() {
		if err := kitlink.Of(k.stack).Close(); err != nil {
			k.tb.Errorf("bustest: close %s: %v", k.cfg.file.path, err)
		}
	})
	k.bus = k.stack.Bus()
	if cfg.Inbox != nil {
		k.in = k.stack.Inbox()
	}
	for _, name := range outboxNames(cfg) {
		box, prefix := k.stack.Outbox(name), cfg.Outboxes[name].Prefix
		k.boxes = append(k.boxes, box)
		if prefix == "" || prefix == dialect.DefaultPrefix { // NewDB has created these tables, and watches them
			continue
		}
		if err := migrateSchedules(box.DB(), prefix); err != nil {
			return err
		}
		k.databases.add(k.tb, box.DB(), prefix)
	}
	return nil
}

// checkHandlers compares the registered handlers with the service's file, before the first start.
func (k *Kit) checkHandlers() {
	k.tb.Helper()
	k.mu.Lock()
	first := !k.used
	k.mu.Unlock()
	if k.stack == nil || !first {
		return
	}
	if err := kitlink.Of(k.stack).Check(); err != nil {
		k.tb.Fatalf("bustest: start: %v", err)
	}
}

// replacer implements [kitlink.Replacer].
type replacer struct {
	config.Option
	parts *kitlink.Replacements
}

func (r replacer) Replacements() *kitlink.Replacements { return r.parts }

// partial implements [kitlink.Partial]. The option in it changes nothing.
type partial struct{ bus.Option }

func (partial) MayLackHandlers() {}

// testKeys has one key for all encrypted topics.
type testKeys struct{}

func (testKeys) Current(context.Context) (string, error) { return "bustest", nil }

func (testKeys) Key(context.Context, string) ([]byte, error) { return bytes.Repeat([]byte{1}, 32), nil }
