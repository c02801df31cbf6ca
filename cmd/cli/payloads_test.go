package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
)

func TestCommandsUploadShowAndEraseALargePayload(t *testing.T) {
	t.Parallel()
	dir, text := t.TempDir(), strings.Repeat("x", 1<<20)
	objects := func() []string {
		names, _ := filepath.Glob(dir + "/seambus/*/*")
		return names
	}
	file := shopFile(t, fmt.Sprintf("outboxes: {default: {}}\ninbox: {}\npayloads: {url: 'file://%s'}", dir))
	printsAll(t, exitOK, []string{"check", "--config", file}, "the store can be listed", "objects are never deleted")
	ended := tailing(t.Context(), t, file, "--payload --limit 1", "on the transport sql")
	publishes(t, exitOK, file, publishShipped, `{"order":"a","n":1,"scan":"`+text+`"}`, "1 event")
	if out := ended(); !strings.Contains(out, text) || len(objects()) != 1 {
		t.Fatalf("tail prints %.200q, and the store contains %v", out, objects())
	}
	printsAll(t, exitOK, strings.Fields("erase --key a --unhandled --by ada --why request --config "+file), "payload store: uploaded")
	if len(objects()) != 0 {
		t.Errorf("the store still contains %v", objects())
	}
}

// This package links all drivers, but the tests of a service usually do not.
func TestKitKnowsTheSizeLimitsOfAllDrivers(t *testing.T) {
	t.Parallel()
	for _, url := range []string{
		"kafka://host:9092", "nats://host:4222", "rabbitmq://host:5672", "amqp://host", "sql://main", "sqs://eu-west-1", "sqs://eu-west-1?fanout=sns",
		"watermill-kafka://host:9092", "watermill-sqs://eu-west-1", "watermill-sql://main",
	} {
		file := billingFile(t, "transport: "+url+"\ndatabases: {main: {url: 'postgres://host/shop'}}")
		cfg, err := config.Load(file, config.WithDrivers(drivers()...))
		succeeds(t, err)
		want := broker.SettingsOf(cfg.Transport.Settings).Capabilities().Limits.MessageBytes
		if got := bustest.New(t, bustest.WithConfig(file)).Transport().Capabilities().Limits.MessageBytes; got != want {
			t.Errorf("%s: the kit's limit is %d, and the driver's %d: correct config/kit_limits.go", url, got, want)
		}
	}
}
