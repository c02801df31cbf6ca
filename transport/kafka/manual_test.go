package kafka_test

import (
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport/kafka"
)

func TestProductionFileOfTheManualHasTLSAndALogin(t *testing.T) {
	t.Parallel()
	files := doctest.Blocks(t, "../../docs/reference/kafka.md", "yaml")
	if len(files) != 1 {
		t.Fatalf("the page has %d files, want 1", len(files))
	}
	env := []string{"DATABASE_URL=sqlite://main.db", "KAFKA_PASSWORD=secret"}
	c, err := config.Parse("seambus.yaml", []byte(files[0]), config.WithEnvironment(env), config.WithDrivers(kafka.Driver))
	if err != nil {
		t.Fatal(err)
	}
	if s, ok := c.Transport.Settings.(*kafka.Settings); !ok || s.TLS == nil || s.SASL == nil {
		t.Errorf("want TLS and a login in\n%s", files[0])
	}
}
