package sharedlog

import (
	"context"
	"log/slog"
	"sync"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/private"
)

// Warner logs the warnings of topics, and of the settings that name topics. Its zero value is ready,
// and safe for concurrent use.
type Warner struct {
	// Settings must be set before the first call.
	Settings []topicnames.Setting

	logged  sync.Map // by name, because a program may create a new Topic for each call
	unknown sync.Map // the topicnames.Unknown values that were logged
}

// Once calls Warn and CheckSettings, unless the warnings of a topic with this name were logged.
func (w *Warner) Once(ctx context.Context, log *slog.Logger, topic *event.Topic) {
	if _, ok := w.logged.Load(topic.Name()); ok || !log.Enabled(ctx, slog.LevelWarn) { // an outbox may get its logger later
		return
	}
	if _, ok := w.logged.LoadOrStore(topic.Name(), true); !ok {
		w.Warn(log, topic)
		w.CheckSettings(log, topic.Name())
	}
}

// Warn logs one line for each warning of topic that is not an error.
func (w *Warner) Warn(log *slog.Logger, topic *event.Topic) {
	w.logged.Store(topic.Name(), true)
	for _, text := range private.Of(topic).Advice(topic) {
		log.Warn("event type may have a mistake", "topic", topic.Name(), "mistake", text)
	}
}
