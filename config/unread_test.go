package config_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

const unread = `level=WARN msg="no group reads the topic, its events end with this process" topic=patients`

func TestEventOnMemoryThatNoGroupReadsIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for how, send := range map[string]func(*testing.T, *config.Stack){"record": recordPatient, "publish": publishPatient} {
		t.Run(how+" without a group", func(t *testing.T) {
			t.Parallel()
			s, log := loggedStack(t, "")
			send(t, s)
			send(t, s)
			runUntil(t, s, "the warning", func() bool { return strings.Contains(log.String(), unread) })
			if strings.Count(log.String(), unread) != 1 {
				t.Errorf("want one warning in\n%s", log)
			}
		})
		t.Run(how+" before the group has started", func(t *testing.T) {
			t.Parallel()
			s, log := loggedStack(t, "inbox: none\n")
			var handled atomic.Bool
			bus.Handle(s.Bus(), patients, "ward", func(context.Context, configtest.Placed) error {
				handled.Store(true)
				return nil
			})
			send(t, s)
			runUntil(t, s, "the event", handled.Load)
			if strings.Contains(log.String(), unread) {
				t.Errorf("want no warning in\n%s", log)
			}
		})
	}
}
