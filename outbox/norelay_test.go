package outbox_test

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

// A program that stops while events are unpublished did run a relay, so the log must not advise to
// run one.
func TestShutdownDoesNotWarnOfAMissingRelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		broker := newFake()
		broker.onOne = func(*message.Message) error { return errors.New("no such topic") }
		box := newBox(t, openDB(t), broker, outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		record(t, box, keyed("a", 1)...)
		stop := start(t, t.Context(), box)
		await.Virtual(4 * time.Second)
		if err := box.Failing(); err == nil {
			t.Error("Failing returns nil while the topic refuses events")
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Hour)
		if bytes.Contains(log.Bytes(), []byte("without a relay")) {
			t.Errorf("the log has a false warning:\n%s", log.String())
		}
		if err := box.Failing(); err != nil {
			t.Errorf("Failing returns %v after the relay has ended", err)
		}
	})
}
