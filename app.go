package seambus

import (
	"context"
	"log/slog"

	"go.opentelemetry.io/otel"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/flow/shutdown"
)

// App is a service opened from a config file. Register handlers on its Bus, pass its Outbox and DB
// to your own code, and call [App.Serve]. Use [App.Run] instead if you have no HTTP server, or
// [App.RunWith] for another kind of server. All three shut down in the same way.
type App struct { //nolint:recvcheck // the documented Run and RunWith are methods of the value
	*config.Stack

	front *frontend
}

// Open reads a config file and opens its databases, outboxes, inbox and broker. Pass at least
// [config.WithDrivers] with the transports that the file may use, and import your database driver.
//
// Open does not start relaying or handling events. Register your handlers and then call
// [App.Serve], which also closes the app. If you return before that, call Close.
//
// Open returns an error if the file is invalid or a database is unreachable; see [config.Load] and
// [config.Open].
//
// By default, the app logs to [slog.Default] and uses the global OpenTelemetry providers. Override
// them with [config.WithLogger] and [config.WithTelemetry].
func Open(ctx context.Context, file string, opts ...config.Option) (*App, error) {
	defaults := []config.Option{
		config.WithLogger(slog.Default()),
		config.WithTelemetry(otel.GetTracerProvider(), otel.GetMeterProvider()),
	}
	cfg, err := config.Load(file, append(defaults, opts...)...)
	if err != nil {
		return nil, err
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &App{Stack: stack, front: newFrontend(stack)}, nil
}

func newFrontend(stack *config.Stack) *frontend {
	return &frontend{stop: shutdown.OwnerOf(stack), health: health.Public(stack.Bus(), stack.Logger()), log: stack.Logger()}
}

func (a App) frontend() *frontend {
	if a.front == nil { // the program has not used Open
		return newFrontend(a.Stack)
	}
	return a.front
}
