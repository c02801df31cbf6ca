// Package privacy tests that the content of encrypted events appears nowhere but in their handlers.
package privacy_test

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsql"
	"github.com/seambus/seambus/transport/watermillsqs"
)

const marker = "ElmStreetSeventeen"

// moved is an event whose id says how it fails.
type moved struct {
	ID, Key, Street string
	Version         uint64
}

func move(id string) moved { return moved{ID: id, Key: id, Street: marker, Version: 1} }

func (moved) EventType() string          { return "customer.moved" }
func (e moved) EventID() string          { return e.ID }
func (e moved) PartitionKey() string     { return e.Key }
func (e moved) AggregateVersion() uint64 { return e.Version }

func (e moved) Validate() error {
	switch e.ID {
	case "invalid":
		return errors.New(e.Street)
	case "validate-panic":
		panic(e.Street)
	}
	return nil
}

// quoting is a codec whose error quotes the payload.
type quoting struct{ event.JSON }

func (c quoting) Unmarshal(data []byte, v any) error {
	if bytes.Contains(data, []byte("undecodable")) {
		return errors.New(string(data))
	}
	return c.JSON.Unmarshal(data, v)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// saveKey adds a key to dir and makes it the current one.
func saveKey(t *testing.T, dir string) string {
	check(t, os.WriteFile(filepath.Join(dir, "first"), []byte(strings.Repeat("a7", 32)), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "current"), []byte("first\n"), 0o600))
	return dir
}

// text is a buffer that is safe for concurrent use.
type text struct {
	mu sync.Mutex
	b  strings.Builder
}

func (x *text) Write(p []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.b.Write(p)
}

func (x *text) String() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.b.String()
}

// stage is a service from a configuration file, and all that it has written.
type stage struct {
	*config.Stack

	t           *testing.T
	db          *sql.DB
	topic       *event.Topic
	log, broker text
	spans       *tracetest.InMemoryExporter
}

func newStage(t *testing.T, db *sql.DB, broker string, encrypted bool) *stage {
	name := "privacy" + event.NewID()[24:]
	s := &stage{t: t, db: db, topic: event.NewTopic(name, moved{}).WithCodec(quoting{}), spans: tracetest.NewInMemoryExporter()}
	file := "version: 1\ntransport: " + broker + `
outboxes: {main: {migrate: true, require_tx: true}}
inbox: {migrate: true}
defaults: {on_dead: hold, durable_attempts: true, timeout: 0s, concurrency: 4, retry: {max_attempts: 2, initial_delay: 1ms}}
`
	if encrypted {
		file += fmt.Sprintf("encryption: {%s: {keys: %q}}\n", name, saveKey(t, t.TempDir()))
	}
	tracer := sdktrace.NewTracerProvider(sdktrace.WithSyncer(s.spans))
	cfg, err := config.Parse("seambus.yaml", []byte(file), config.WithDatabase("main", db),
		config.WithDrivers(memory.Driver, sqllog.Driver, kafka.Driver, sqs.Driver, nats.Driver, watermillkafka.Driver, watermillsql.Driver, watermillsqs.Driver),
		config.WithLogger(slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))),
		config.WithBusOptions(bus.WithTracerProvider(tracer), bus.WithMiddleware(s.watchBroker)), config.WithOutboxOptions("main", outbox.WithTracerProvider(tracer)))
	check(t, err)
	s.Stack, err = config.Open(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// watchBroker copies each message as the broker has delivered it.
func (s *stage) watchBroker(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		fmt.Fprintf(&s.broker, "%s %v %s\n", msg.UUID, msg.Metadata, msg.Payload)
		return next(msg)
	}
}

// start runs b until the test ends.
func start(t *testing.T, b *bus.Bus) {
	done := make(chan error, 1)
	go func() { done <- b.Run(t.Context()) }()
	select {
	case <-b.Ready():
		t.Cleanup(func() { check(t, <-done) })
	case err := <-done:
		t.Fatal(err)
	}
}

// leaks returns the places that have the marker.
func (s *stage) leaks() []string {
	found := dialecttest.Search(s.t, s.db, marker)
	for place, content := range map[string]string{
		"log": s.log.String(), "broker": s.broker.String(), "spans": string(must(json.Marshal(s.spans.GetSpans()))), "console": s.pages(),
	} {
		if dialecttest.Contains([]byte(content), marker) {
			found = append(found, place)
		}
	}
	return found
}

var link = regexp.MustCompile(`href="(cause\?[^"]*)"`)

// pages returns the console's lists, its causes, and events of each state with their payloads.
func (s *stage) pages() string {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	h := must(console.Handler(ctx, []console.Service{{Outboxes: []*outbox.Operator{must(outbox.NewOperator(s.db))}, Inbox: s.Inbox()}},
		console.WithUsers(func(*http.Request) console.User { return console.User{Reads: true, Payloads: true} })))
	paths := []string{"", "dead", "audit", "stale", "waiting", "scheduled", "letters", "letters?state=held", "confirm?action=discard&all=1"}
	for _, id := range []string{"fine", "scheduled", "error", "held", "stale", "waiting"} {
		paths = append(paths, "event?payload=1&id="+id)
	}
	var all strings.Builder
	for i := 0; i < len(paths); i++ {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/"+paths[i], nil))
		if w.Code != http.StatusOK {
			s.t.Errorf("page %q has status %d", paths[i], w.Code)
		}
		all.Write(w.Body.Bytes())
		for _, m := range link.FindAllStringSubmatch(w.Body.String(), -1) {
			if path := html.UnescapeString(m[1]); paths[i] == "dead" && !slices.Contains(paths, path) {
				paths = append(paths, path, strings.Replace(path, "cause", "dead.csv", 1))
			}
		}
	}
	return all.String()
}
