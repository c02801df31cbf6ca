package privacy_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

type charged struct {
	Key  string
	Card int64
}

func (charged) EventType() string      { return "card.charged" }
func (e charged) PartitionKey() string { return e.Key }

const card = 4111111111111111

// chargeCard is not inlined, and needs its argument after a call, so a raw stack shows the number.
//
//go:noinline
func chargeCard(number int64) {
	text := fmt.Sprint("card ", number)
	panic(fmt.Sprint(text, number))
}

func wantStacks(t *testing.T, log string, want int) {
	t.Helper()
	if got := strings.Count(log, `stack="github.com/seambus/seambus/internal/systest/privacy_test.chargeCard\n`); got != want {
		t.Errorf("%d stacks begin at the panic, want %d:\n%s", got, want, log)
	}
	if strings.Contains(log, fmt.Sprint(card)) || strings.Contains(log, fmt.Sprintf("%x", card)) {
		t.Errorf("the log has the card:\n%s", log)
	}
}

// defaultLog collects what slog.Default gets. The test must not be parallel.
func defaultLog(t *testing.T) *await.Buffer {
	t.Helper()
	log, before := new(await.Buffer), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	t.Cleanup(func() { slog.SetDefault(before) })
	return log
}

func TestBusLogsOneStackForEachAttemptThatPanics(t *testing.T) {
	topic := event.NewTopic("charges", charged{}).WithEncryption(chargeKeys(t))
	inMiddleware := func(message.HandlerFunc) message.HandlerFunc {
		return func(*message.Message) ([]*message.Message, error) { chargeCard(0); return nil, nil }
	}
	one := func(_ context.Context, e charged) error { chargeCard(e.Card); return nil }
	for name, tc := range map[string]struct {
		register func(*bus.Bus)
		stacks   int
	}{
		"single":     {func(b *bus.Bus) { bus.Handle(b, topic, "g", one) }, 4},
		"middleware": {func(b *bus.Bus) { bus.Handle(b, topic, "g", one, bus.WithMiddleware(inMiddleware)) }, 4},
		"only in a batch": {func(b *bus.Bus) {
			bus.HandleBatch(b, topic, "g", func(_ context.Context, batch []charged) error {
				if len(batch) > 1 {
					chargeCard(batch[0].Card)
				}
				return nil
			})
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			log := defaultLog(t)
			synctest.Test(t, func(t *testing.T) {
				b, err := bus.New(memory.New(), bus.WithLogger(slog.Default()), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}))
				if err != nil {
					t.Fatal(err)
				}
				tc.register(b)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := errors.Join(b.Publish(ctx, topic, charged{"a", card}, charged{"b", card}), b.Run(ctx)); err != nil {
					t.Fatal(err)
				}
			})
			wantStacks(t, log.String(), tc.stacks)
		})
	}
}

func TestPlainRouterLogsTheStackOfAPanicOnce(t *testing.T) {
	log, keys := defaultLog(t), chargeKeys(t)
	env, err := event.NewTopic("charges", charged{}).WithEncryption(keys).Encode(t.Context(), charged{"a", card})
	if err != nil {
		t.Fatal(err)
	}
	env.Source = "shop"
	decrypting := middleware.Decrypt(keys, func(*message.Message) error { chargeCard(card); return nil })
	handler := middleware.Recover()(func(msg *message.Message) ([]*message.Message, error) { return nil, decrypting(msg) })
	if _, err := handler(env.Message()); event.Class(err) != event.ClassPanic {
		t.Errorf("got %v, want a panic", err)
	}
	wantStacks(t, log.String(), 1)
}

func chargeKeys(t *testing.T) event.Keys {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"current": "one", "one": strings.Repeat("Ab3", 14) + "A="} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return event.KeyFiles(dir)
}
