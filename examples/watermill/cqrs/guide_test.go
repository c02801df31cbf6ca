package main

import (
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport/kafka"
)

func TestSettingsOfTheGuideAreValid(t *testing.T) {
	t.Parallel()
	file := "version: 1\n" + doctest.Blocks(t, "../../../docs/guide/from-watermill.md", "yaml")[0]
	if _, err := config.Parse("seambus.yaml", []byte(file), config.WithDrivers(kafka.Driver)); err != nil {
		t.Error(err)
	}
}
