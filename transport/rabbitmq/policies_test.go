package rabbitmq

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/transport"
)

const day = 24 * time.Hour

// withPolicy returns a management API that shows correct exchanges and queues with this policy.
func withPolicy(t *testing.T, s *Settings, policy object) string {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = object{"type": "fanout", "durable": true}
		switch last := path.Base(r.URL.Path); {
		case last == "bindings", last == "source":
			answer = []object{{"source": s.exchange("orders")}}
		case strings.HasPrefix(r.URL.Path, "/api/queues/"):
			answer = object{"arguments": queueArguments(), "policy": "team", "effective_policy_definition": policy}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(api.Close)
	return api.URL
}

func TestLifetimeIsAcceptedAsTheRetention(t *testing.T) {
	t.Parallel()
	week, fortnight := float64((7 * day).Milliseconds()), float64((14 * day).Milliseconds())
	for _, c := range []struct {
		retention time.Duration
		policy    table
		dead      bool
		want      string
	}{
		{0, table{"message-ttl": fortnight}, false, "set retention to 336h0m0s"},
		{14 * day, table{"message-ttl": fortnight}, false, `ok no policy drops messages of queue "q" before the retention of 336h0m0s`},
		{14 * day, table{"message-ttl": fortnight, "expires": fortnight}, false, "ok no policy drops"},
		{14 * day, table{"message-ttl": week}, false, "events that wait for 168h0m0s are deleted"},
		{14 * day, table{"message-ttl": fortnight, "expires": week}, false, "the queue is deleted"},
		{14 * day, table{"message-ttl": fortnight, "expires": fortnight}, true, "the queue is deleted"},
		{14 * day, table{"message-ttl": fortnight, "max-length": 9.0}, false, "a full queue deletes"},
		{7 * day, table{"message-ttl": fortnight}, false, "warn queue \"q\" keeps messages for longer"},
		{7 * day, table{"message-ttl": 1e300}, false, "warn queue \"q\" keeps messages for longer"},
		{7 * day, table{}, false, "warn queue \"q\" keeps messages for longer"},
	} {
		var lines []string
		e := &exam{t: &rabbitTransport{settings: Settings{Retention: c.retention}}, needs: transport.Needs{
			Found: func(text string) { lines = append(lines, "ok "+text) },
			Warn:  func(text string) { lines = append(lines, "warn "+text) },
		}}
		e.policies(queue{name: "q", dead: c.dead}, "policy", c.policy, nil)
		if got := fmt.Sprint(lines, e.errs); len(lines)+len(e.errs) != 1 || !strings.Contains(got, c.want) {
			t.Errorf("retention %v, policy %v: got %s, want only %q", c.retention, c.policy, got, c.want)
		}
	}
}

func TestArgumentsAreJudgedByVersionAndRetention(t *testing.T) {
	t.Parallel()
	fortnight := (14 * day).Milliseconds()
	for _, c := range []struct {
		name      string
		value     any
		version   string
		retention time.Duration
		accepted  bool
	}{
		{"x-delivery-limit", int64(-1), "4.0.0", 0, true},
		{"x-delivery-limit", int64(-1), "3.13.7", 0, false},
		{"x-delivery-limit", int64(-1), "", 0, false},
		{"x-message-ttl", fortnight, "4.2.0", 14 * day, true},
		{"x-message-ttl", float64(fortnight), "4.2.0", 14 * day, true},
		{"x-message-ttl", fortnight, "4.2.0", 15 * day, false},
		{"x-message-ttl", fortnight, "4.2.0", 0, false},
		{"x-expires", fortnight, "4.2.0", 14 * day, true},
		{"x-expires", fortnight, "4.2.0", 15 * day, false},
	} {
		have := queueArguments()
		have[c.name] = c.value
		if got := (queue{}).problems(have, c.version, c.retention); (got == nil) != c.accepted {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRetentionIsTheSetting(t *testing.T) {
	t.Parallel()
	tr := new(rabbitTransport)
	if _, err := tr.Retention(t.Context(), "orders"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("without the setting: got %v, want ErrUnsupported", err)
	}
	tr.settings.Retention = 14 * day
	if got, err := tr.Retention(t.Context(), "orders"); got != 14*day || err != nil {
		t.Errorf("got %v and %v, want 14 days", got, err)
	}
}

func TestCheckWarnsOfTheWaitForALostConsumer(t *testing.T) {
	t.Parallel()
	s := settings(t)
	create(t, s)
	for _, c := range []struct {
		version string
		policy  object // nil: no management API
		warns   bool
	}{
		{"3.13.7", object{}, false},
		{"4.2.5", object{}, false},
		{"4.2.5", nil, false},
		{"4.3.0", object{}, true},
		{"4.3.0", nil, true},
		{"4.10.0-rc.1", object{}, true},
		{"5.0.0", object{}, true},
		{"4.3.0", object{"consumer-disconnected-timeout": 1000}, false},
	} {
		if s.Management = ""; c.policy != nil {
			s.Management = withPolicy(t, s, c.policy)
		}
		tr := open(t, s)
		properties := tr.requests.current.Load().Properties
		if _, ok := properties["version"].(string); !ok {
			t.Fatalf("the server names no version: %v", properties)
		}
		properties["version"] = c.version
		var warnings string
		must(t, tr.examine(t.Context(), transport.Needs{Subscriptions: billing, Warn: func(text string) { warnings += text }}))
		if strings.Contains(warnings, "consumer-disconnected-timeout") != c.warns {
			t.Errorf("version %s, policy %v: got the warnings %q", c.version, c.policy, warnings)
		}
	}
}

func TestCheckWarnsOfAQueueWithOneReplica(t *testing.T) {
	t.Parallel()
	for members, want := range map[float64]bool{1: true, 3: false} {
		var warnings string
		e := &exam{t: open(t, settings(t)), needs: transport.Needs{Warn: func(text string) { warnings += text }}}
		have := table(queueArguments())
		have["x-quorum-initial-group-size"] = members
		if e.arguments("queue", queue{}, have); e.errs != nil || strings.Contains(warnings, "only one replica") != want {
			t.Errorf("%v members: got the errors %v and the warnings %q", members, e.errs, warnings)
		}
	}
}
