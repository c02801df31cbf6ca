package config_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

func TestEventsOfATopicWithoutAGroupWaitForTheFirstOne(t *testing.T) {
	t.Parallel()
	file := fmt.Sprintf("version: 1\ntransport: memory\noutboxes: {default: {backoff: 1ms}}\ninbox: {}\ndatabases: {main: {url: %q}}\n",
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"))
	first, orders := configtest.Open(t, file), configtest.Orders()
	var billed atomic.Int64
	bus.Handle(first.Bus(), orders, "billing", func(context.Context, configtest.Placed) error {
		billed.Add(1)
		return nil
	})
	recordPlaced(t, first, patients, 2)
	recordPlaced(t, first, patients, 2)
	recordPlaced(t, first, orders, 2)
	runUntil(t, first, "the other topic goes on, and the health names the unread one", func() bool {
		health := fmt.Sprint(first.Bus().Health(t.Context()))
		return billed.Load() == 2 && strings.Contains(health, `"patients"`) && strings.Contains(health, "no group reads")
	})
	noError(t, first.Close())

	next, got := configtest.Open(t, file), make(chan int64, 4)
	bus.Handle(next.Bus(), patients, "ward", func(_ context.Context, e configtest.Placed) error {
		got <- e.OrderID
		return nil
	})
	runUntil(t, next, "the new group has all events", func() bool { return len(got) == cap(got) })
	var ids []int64
	for range cap(got) {
		ids = append(ids, await.Receive(t, "an event", got))
	}
	if slices.Sort(ids); !slices.Equal(ids, []int64{0, 0, 1, 1}) {
		t.Errorf("got the events of %v", ids)
	}
}

func TestEventsOfAnUnreadTopicNeedNoGroup(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"unread: [fines, patients]", `unread: ["*"]`} {
		s, log := loggedStack(t, line)
		recordPatient(t, s)
		publishPatient(t, s)
		runUntil(t, s, "the row is published", func() bool { return s.Outbox("").Stats().Published == 1 })
		if strings.Contains(log.String(), "no group reads") {
			t.Errorf("%s: want no warning in\n%s", line, log)
		}
	}
	_, err := configtest.Parse(t, "version: 1\ntransport: memory\nunread: [orders/billing]")
	if _, invalid := errors.AsType[*config.Error](err); !invalid || !strings.Contains(err.Error(), "is not a topic name") {
		t.Errorf("a subscription under unread: got %v", err)
	}
}

func TestPublishOnMemoryWarnsOnceIfNoGroupReadsTheTopic(t *testing.T) {
	t.Parallel()
	const warning = `level=WARN msg="no group reads the topic, its events are lost when this process exits" topic=patients`
	s, log := loggedStack(t, "")
	publishPatient(t, s)
	publishPatient(t, s)
	if strings.Count(log.String(), warning) != 1 {
		t.Errorf("want one warning in\n%s", log)
	}

	s, log = loggedStack(t, "inbox: none\n")
	var handled atomic.Bool
	bus.Handle(s.Bus(), patients, "ward", func(context.Context, configtest.Placed) error {
		handled.Store(true)
		return nil
	})
	publishPatient(t, s)
	runUntil(t, s, "the event", handled.Load)
	if strings.Contains(log.String(), warning) {
		t.Errorf("the group starts later: want no warning in\n%s", log)
	}
}
