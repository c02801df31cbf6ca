package sharedlog

import (
	"context"
	"log/slog"
	"slices"

	"github.com/seambus/seambus/internal/events/topicnames"
)

// CheckSettings logs each entry of the settings that names no topic of this program, once. It is
// not an error, because services may share a file. The level is Warn if the entry looks misspelt.
// Otherwise it is Info.
//
// If topic is not empty, only the settings without an entry for it are checked.
func (w *Warner) CheckSettings(log *slog.Logger, topic string) {
	for _, s := range w.Settings {
		if len(s.Topics) == 0 || slices.Contains(s.Topics, topic) {
			continue
		}
		for _, u := range s.Unknown(topicnames.Topics()) {
			if _, logged := w.unknown.LoadOrStore(u, true); !logged {
				logUnknown(log, u)
			}
		}
	}
}

func logUnknown(log *slog.Logger, u topicnames.Unknown) {
	level := slog.LevelInfo
	if u.Similar != "" {
		level = slog.LevelWarn
	}
	attrs := []any{"setting", u.Setting, "name", u.Topic}
	if u.Similar != "" {
		attrs = append(attrs, "similar_topic", u.Similar)
	}
	attrs = append(attrs, "remedy", "correct the name, unless the entry is for another program")
	log.Log(context.Background(), level, "setting refers to a topic that this program does not use", attrs...)
}
