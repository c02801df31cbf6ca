package sharedlog

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
)

type key struct{}

// WithLogger returns a context that carries the logger of a publisher to the transport memory. A
// publisher gets only messages, and a user's transport may stand between the two.
func WithLogger(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, key{}, log)
}

// LoggerIn returns the logger that [WithLogger] has stored in ctx, or nil.
func LoggerIn(ctx context.Context) *slog.Logger {
	log, _ := ctx.Value(key{}).(*slog.Logger)
	return log
}

// Logger is the logger of an outbox or inbox. It is safe for concurrent use.
type Logger struct {
	own  *slog.Logger
	lent atomic.Pointer[slog.Logger]

	announce func() // see WarnAtStart
}

// NewLogger returns a Logger for a part with its own logger. If that one discards even errors, the part
// counts as one without a logger.
func NewLogger(own *slog.Logger) *Logger { return &Logger{own: own, announce: func() {}} }

// Lend gives the logger of a bus to a part without its own. The part keeps it after the bus has ended.
func (l *Logger) Lend(log *slog.Logger) {
	if !l.own.Enabled(context.Background(), slog.LevelError) {
		l.lent.Store(log)
		l.announce()
	}
}

// OrDefault is like [Logger.Get], but returns [slog.Default] if the part has no logger. It is for warnings
// that must be seen where no bus lends its logger.
func (l *Logger) OrDefault() *slog.Logger {
	if log := l.Get(); log.Enabled(context.Background(), slog.LevelError) {
		return log
	}
	return slog.Default()
}

// WarnAtStart logs one warning for each problem, as soon as there is a logger. Only a constructor may call it.
func (l *Logger) WarnAtStart(message string, problems []string) {
	l.announce = sync.OnceFunc(func() {
		for _, problem := range problems {
			l.Get().Warn(message, "problem", problem)
		}
	})
	if l.own.Enabled(context.Background(), slog.LevelError) {
		l.announce()
	}
}

// Get returns the logger to use now. It is never nil.
func (l *Logger) Get() *slog.Logger {
	if lent := l.lent.Load(); lent != nil {
		return lent
	}
	return l.own
}
