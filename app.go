package seambus

import (
	"context"
	"log/slog"

	"go.opentelemetry.io/otel"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/flow/shutdown"
)

// App is an opened configuration. Register handlers on its Bus, give its Outbox and DB to your own
// code, and call [App.Serve]. A program without an HTTP server calls [App.Run] instead, and one
// with another kind of server calls [App.RunWith]. All of them stop in the same way.
type App struct { //nolint:recvcheck // the documented Run and RunWith are methods of the value
	*config.Stack

	front *frontend
}

// Open reads the configuration file, and opens its databases, outboxes, inbox and broker. Pass at
// least [config.WithDrivers], with the transports that the file may name, and import the driver of
// your database.
//
// No event is relayed or handled yet. Register the handlers, and then call [App.Serve], which also
// closes the app. If you return before that, call Close.
//
// Open returns an error if the file is invalid, or if a database does not answer; see [config.Load]
// and [config.Open].
//
// The app logs to [slog.Default] and uses the global providers of OpenTelemetry. To change this,
// pass [config.WithLogger] or [config.WithTelemetry].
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
