package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestCheckAddsUpThePoolsOfOneServer(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	main, events := dialecttest.Postgres(t), dialecttest.Postgres(t)
	db := main.Open(t)
	of, _ := dialect.For(db)
	room, err := dbschema.Of(of).Room(t.Context(), db)
	noError(t, err)
	examine := func(size int) config.Findings {
		cfg, err := configtest.Parse(t, fmt.Sprintf(`version: 1
transport: memory
databases: {main: {url: "${env:MAIN}", max_open: %[1]d}, events: {url: "${env:EVENTS}", max_open: %[1]d}}
`, size), config.WithEnvironment([]string{"MAIN=" + main.DSN, "EVENTS=" + events.DSN}))
		noError(t, err)
		found, err := config.Examine(t.Context(), cfg)
		noError(t, err)
		return found
	}
	fits := room.ForUser / 4
	if found := examine(fits); found.Warnings != nil || strings.Count(fmt.Sprint(found.Seen), fmt.Sprintf("up to %d connections", 2*fits)) != 2 {
		t.Errorf("pools that fit: %v", found)
	}
	configtest.WantAll(t, fmt.Sprint(examine(5).Seen), fmt.Sprintf("enough for %d processes", room.ForUser/10))
	configtest.WantAll(t, fmt.Sprint(examine(fits+1).Warnings), "the pools of events and main use one server", fmt.Sprintf("need %d connections", 4*(fits+1)))
}
