package config_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/transport/sqllog"
)

// Otherwise the relay would not check the last step of a change of broker.
func TestARelayKeepsItsRoutesWhenTheFileNoLongerHasAny(t *testing.T) {
	t.Parallel()
	file := fmt.Sprintf("version: 1\ntransport: sql://main\noutboxes: {default: {}}\ndatabases: {main: {url: %q}}\n",
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"))
	routed := func(file string) bool {
		cfg, err := config.Parse("seambus.yaml", []byte(file), config.WithDrivers(sqllog.Driver))
		noError(t, err)
		s, err := config.Open(t.Context(), cfg)
		noError(t, err)
		recordPlaced(t, s, configtest.Orders(), 1)
		runUntil(t, s, "the row is published", func() bool { return s.Outbox("").Stats().Published == 1 })
		noError(t, s.Close())
		return broker.Of(s.Outbox("").Transport()).Routes() != nil
	}
	if before, during, after := routed(file), routed(file+"topics: {orders: {transport: sql}}"), routed(file); before || !during || !after {
		t.Errorf("the outbox has routes before the key topics: %t, with it: %t, and after it: %t", before, during, after)
	}
}
