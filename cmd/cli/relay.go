package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
)

// configFlags name a configuration file and the keys to override.
type configFlags struct {
	file string
	set  config.Set
	own  ownDrivers
}

// load reads the file. Its errors count as wrong usage.
func (f *configFlags) load(opts ...config.Option) (*config.Config, error) {
	if f.file == "" {
		return nil, fmt.Errorf("%w: --config FILE is required", errUsage)
	}
	cfg, err := loadConfig(f.file, append(opts, config.WithSet(f.set), config.WithDrivers(drivers(f.own...)...))...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUsage, err)
	}
	return cfg, nil
}

type relayFlags struct {
	configFlags
	outboxes []string
}

func relayCommand(own ownDrivers) *cobra.Command {
	f := new(relayFlags)
	f.own = own
	c := &cobra.Command{
		Use: "relay", Short: "Run the outbox relays as a standalone process", Args: usage(cobra.NoArgs),
		Long: `Runs the relays for a config file's outboxes in a separate process. The relays inside the services can keep running, or you can disable them
with relay: false. Any number of relays can run at once: by default one is active, and if it dies, a standby takes over when its
leases expire.

Logs are written to standard error as JSON. On SIGINT or SIGTERM, the relay marks the events that it has published before it exits.`,
		Example: "  seambus relay --config seambus.yaml\n  seambus relay --config seambus.yaml --outbox default --set outboxes.default.batch=500",
		RunE:    func(c *cobra.Command, _ []string) error { return f.run(c.Context(), c.ErrOrStderr()) },
	}
	c.Flags().StringVar(&f.file, "config", "", "the config `FILE`")
	c.Flags().Var(&f.set, "set", "override a setting, for example outboxes.default.batch=1000")
	c.Flags().StringSliceVar(&f.outboxes, "outbox", nil, "only these outboxes (default: all)")
	return c
}

func (f *relayFlags) run(ctx context.Context, errOut io.Writer) (err error) {
	log := slog.New(slog.NewJSONHandler(errOut, nil))
	cfg, err := f.load(config.WithLogger(log), config.WithListener(pgxoutbox.Listen))
	if err != nil {
		return err
	}
	names, err := f.names(cfg)
	if err != nil {
		return err
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		return unlessInterrupted(ctx, err)
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	if err := awaitBrokers(ctx, stack.Outbox(names[0]).Transport()); err != nil {
		return unlessInterrupted(ctx, err)
	}
	caps := stack.Transport().Capabilities()
	if !caps.Durable {
		return fmt.Errorf("%w: the %s transport delivers only within one process: run the relay inside the service, or configure another transport",
			errUsage, caps.Name)
	}
	boxes := make([]*outbox.Outbox, len(names))
	for i, name := range names {
		boxes[i] = stack.Outbox(name)
	}
	log.Info("relaying", "outboxes", names, "transport", caps.Name)
	var sweeper sync.WaitGroup
	sweeping, stopSweeping := context.WithCancel(ctx)
	sweeper.Go(func() { private.Of(stack).SweepPayloads(sweeping, stack) })
	err = runAll(ctx, boxes)
	stopSweeping()
	sweeper.Wait()
	log.Info("stopped", "outboxes", names)
	return err
}

// unlessInterrupted returns the error of a start, or nil if a signal has ended the start.
func unlessInterrupted(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil
	}
	return err
}

// awaitBrokers returns an error if a broker is unreachable. Unlike a service, the command has no work
// without it.
func awaitBrokers(ctx context.Context, t transport.Transport) error {
	for name, standIn := range broker.Of(t).Waiting() {
		if err := standIn.Tried(ctx); err != nil {
			return fmt.Errorf("transport %s: %w", name, err)
		}
	}
	return nil
}

// names returns the outboxes to relay. It returns an error for a name that the configuration does
// not have.
func (f *relayFlags) names(cfg *config.Config) ([]string, error) {
	all := slices.Sorted(maps.Keys(cfg.Outboxes))
	if len(all) == 0 {
		return nil, fmt.Errorf("%w: %s has no outboxes", errUsage, f.file)
	}
	if f.outboxes == nil {
		return all, nil
	}
	for _, name := range f.outboxes {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("%w: --outbox: %s has no outbox %.60q, choose from: %s", errUsage, f.file, name, strings.Join(all, ", "))
		}
	}
	return f.outboxes, nil
}

// runAll runs the relays until ctx ends or one of them fails.
func runAll(ctx context.Context, boxes []*outbox.Outbox) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	errs := make([]error, len(boxes))
	var wg sync.WaitGroup
	for i, box := range boxes {
		wg.Go(func() {
			defer stop()
			errs[i] = box.Run(ctx)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
