package config_test

import (
	"context"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestHandlersHaveTheConfiguredIsolationLevel(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	for _, level := range []string{"read_committed", "repeatable_read", "serializable"} {
		s := open(t, "version: 1\ntransport: memory\ninbox: {isolation: "+level+"}\n", config.WithDatabase("own", db))
		env, got := event.Envelope{ID: level}, ""
		err := s.Inbox().Batch(t.Context(), "stock", []*message.Message{env.Message()}, func(ctx context.Context, _ []*message.Message) error {
			return inbox.Tx(ctx).QueryRowContext(ctx, "SHOW transaction_isolation").Scan(&got)
		})
		if err != nil || got != strings.ReplaceAll(level, "_", " ") {
			t.Errorf("%s: got %q, %v", level, got, err)
		}
	}
}
