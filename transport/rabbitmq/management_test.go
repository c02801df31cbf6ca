package rabbitmq

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// AMQP's own count is zero here.
func TestLagIncludesWhatAnotherProcessHolds(t *testing.T) {
	t.Parallel()
	s := settings(t)
	active, standby := open(t, s), open(t, s)
	m := join(t, active)
	publish(t, active, "a1", "a2", "a3")
	m.next("a1")
	join(t, standby)
	await.Success(t, "the count", func() error {
		state, err := standby.Inspect(t.Context(), "orders", "billing")
		if state != (transport.GroupState{Lag: 3, Oldest: -1, Members: 1}) {
			return errors.Join(fmt.Errorf("got %+v", state), err)
		}
		return err
	})

	if state, err := active.Inspect(t.Context(), "orders", "billing"); err != nil || !state.Local {
		t.Errorf("the active process: got %+v and %v, want a local count", state, err)
	}

	s.Management = ""
	blind := open(t, s)
	if state, err := blind.Inspect(t.Context(), "orders", "billing"); err != nil || state.Lag != -1 || state.Oldest != -1 {
		t.Errorf("without management: got %+v and %v, want an unknown lag", state, err)
	}
	if _, err := blind.Lag(t.Context(), "orders", "billing"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("without management: got %v, want ErrUnsupported", err)
	}
}

// A saga's deadlines wait for this time.
func TestLagIsSaidToBeUpTo15SecondsOld(t *testing.T) {
	t.Parallel()
	if got := new(Settings).Capabilities().LagDelay; got != 15*time.Second {
		t.Errorf("LagDelay is %v", got)
	}
}

func TestOutdatedOrMissingCountIsNotZero(t *testing.T) {
	t.Parallel()
	const empty = `{"state":"running","messages":0,"consumers":0,"reductions":7}`
	var answer atomic.Value
	answer.Store(empty)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("disable_stats") { // the totals need no report
			fmt.Fprint(w, `{"state":"running","messages":0}`)
			return
		}
		fmt.Fprint(w, answer.Load())
	}))
	defer api.Close()
	s := settings(t)
	s.Management = api.URL
	tr := open(t, s)
	_, err := tr.BeginWithNew(t.Context(), "orders", "billing")
	must(t, err)
	wantUnknown := func(when string) {
		t.Helper()
		if lag, err := tr.Lag(t.Context(), "orders", "billing"); !errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("%s: got %d and %v, want ErrUnavailable", when, lag, err)
		}
	}
	wantLag := func(want int64) {
		t.Helper()
		await.Success(t, fmt.Sprint("a lag of ", want), func() error {
			tr.samples.Clear()
			if lag, err := tr.Lag(t.Context(), "orders", "billing"); lag != want || err != nil {
				return errors.Join(fmt.Errorf("got %d", lag), err)
			}
			return nil
		})
	}
	wantLag(0)
	tr.samples.Store(s.queue("orders", "billing"), sample{7, time.Now().Add(-2 * countDelay)})
	wantUnknown("the same report for long")
	answer.Store(`{"state":"running"}`)
	wantUnknown("no report")
	answer.Store(`{"state":"minority","messages":0,"reductions":8}`)
	wantUnknown("no leader")

	answer.Store(empty)
	publish(t, tr, "a1", "a2")
	wantLag(2) // in the queue
	join(t, tr).next("a1")
	wantLag(2) // in this process
}

// The proxy makes the broker answer as if its statistics were off, with or without totals.
func TestBrokerWithoutStatisticsTellsTheLagOrTheCheckWarns(t *testing.T) {
	t.Parallel()
	for _, totals := range []bool{true, false} {
		s := settings(t)
		active := open(t, s)
		m := join(t, active)
		publish(t, active, "a1", "a2")
		m.next("a1")
		api, err := url.Parse(s.Management)
		must(t, err)
		proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(api)
			query := r.Out.URL.Query()
			query.Set("disable_stats", "true")
			if !totals {
				query.Del("enable_queue_totals")
			}
			r.Out.URL.RawQuery = query.Encode()
		}})
		t.Cleanup(proxy.Close)
		s.Management = proxy.URL
		standby := open(t, s)
		var lag int64
		await.That(t, "the lag or an error", func() bool {
			lag, err = standby.Lag(t.Context(), "orders", "billing")
			return lag == 2 || err != nil
		})
		counts := totals && !isVersion3(standby) // 3.10 ignores the request for totals
		if counts && err != nil || !counts && !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("totals is %v: got %d and %v", totals, lag, err)
		}
		var warnings string
		must(t, s.Examine(t.Context(), transport.Needs{
			Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}}, Warn: func(text string) { warnings += text },
		}))
		if strings.Contains(warnings, "the lag of") == counts {
			t.Errorf("totals is %v, and the check warns %q", totals, warnings)
		}
	}
}

// The answers are those of real servers. A deadline waits for a late count, and not for a missing one.
func TestLateCountDiffersFromAMissingOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		totals, report string
		want           error
	}{
		"a new queue on 3.10":   {`{"state":"live"}`, `{}`, transport.ErrUnavailable},
		"statistics on 3.10":    {`{"state":"live"}`, `{"state":"running","messages":0}`, transport.ErrUnavailable},
		"no statistics on 3.10": {`{"state":"live"}`, `{"state":"live"}`, errors.ErrUnsupported},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("disable_stats") {
				fmt.Fprint(w, c.totals)
				return
			}
			fmt.Fprint(w, c.report)
		}))
		t.Cleanup(api.Close)
		s := settings(t)
		s.Management = api.URL
		if err := open(t, s).whyNoCount(t.Context(), "orders"); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestStoppedMemberInAnOldReportIsNotCounted(t *testing.T) {
	t.Parallel()
	var consumers atomic.Int64
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"state":"running","messages":0,"consumers":%[1]d,"reductions":%[1]d}`, consumers.Load())
	}))
	defer api.Close()
	s := settings(t)
	s.Management = api.URL
	create(t, s)
	tr := open(t, s)
	for reported, want := range map[int64]int{1: -1, 0: 0} {
		consumers.Store(reported)
		if state, err := tr.Inspect(t.Context(), "orders", "billing"); err != nil || state.Members != want {
			t.Errorf("with %d consumers in the report: got %+v and %v, want %d members", reported, state, err, want)
		}
	}
}

func TestErrorsOfTheManagementAPIShowNeitherItsAnswerNorThePassword(t *testing.T) {
	t.Parallel()
	for status, outage := range map[int]bool{200: false, 302: false, 401: false, 404: false, 503: true} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/elsewhere" {
				t.Error("the client has followed a redirect")
			}
			_, password, _ := r.BasicAuth()
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprint(w, "\x1b[2J", password)
		}))
		s := Defaults("localhost:5672")
		s.User, s.Password, s.Management, s.NoTLS = "shop", transport.NewSecret("sesame"), api.URL, true
		tr := &rabbitTransport{settings: *s, dialer: &dialer{settings: s}}
		err := tr.get(t.Context(), new(report), nil, "queues", "q")
		if err == nil || strings.Contains(err.Error(), "sesame") || strings.Contains(err.Error(), "\x1b") || errors.Is(err, transport.ErrUnavailable) != outage {
			t.Errorf("status %d: got %q", status, err)
		}
		if errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("status %d: got %q; an unknown answer must not rule the question out", status, err)
		}
		api.Close()
	}
}

// A saga does not wait for a lag that is ruled out. A wrong password may be that of a rotation.
func TestOnlyARefusedRightRulesTheLagOut(t *testing.T) {
	t.Parallel()
	for reason, ruledOut := range map[string]bool{
		"Not management user": true, "User not authorised to access virtual host": true, "Not_Authorized": false, "Login failed": false,
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"not_authorised","reason":%q}`, reason)
		}))
		s := Defaults("localhost:5672")
		s.Management = api.URL
		tr := &rabbitTransport{settings: *s, dialer: &dialer{settings: s}}
		if err := tr.get(t.Context(), new(report), nil, "queues", "q"); err == nil || errors.Is(err, errors.ErrUnsupported) != ruledOut {
			t.Errorf("%s: got %v, want that it rules the lag out: %t", reason, err, ruledOut)
		}
		api.Close()
	}
}
