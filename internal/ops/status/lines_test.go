package status

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

func TestOneCauseGivesOneLine(t *testing.T) {
	t.Parallel()
	refused := func(port int) error {
		return &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: port}, Err: errors.New("refused")}
	}
	service := func(name string, database, broker error) Facts {
		return Facts{
			Service: name, Declared: []transport.Subscription{{Topic: "orders", Group: name}, {Topic: "refunds", Group: name}},
			InboxErr: fmt.Errorf("inbox: %w", database), Outboxes: []OutboxFacts{{Name: "default", Err: fmt.Errorf("outbox: %w", database)}},
			Broker: BrokerFacts{Err: broker},
		}
	}
	const all, tables = "post and shop: The broker, inbox and outbox", "post and shop: The inbox and outbox"
	for name, c := range map[string]struct {
		database, broker error
		want             []string
	}{
		"one server":         {refused(1), refused(1), []string{all}},
		"a silent server":    {context.DeadlineExceeded, dialect.ErrNoAnswer, []string{all}},
		"only the tables":    {refused(1), nil, []string{tables}},
		"two servers":        {refused(1), refused(2), []string{tables, "post and shop: The broker"}},
		"no server is named": {errors.New("broken"), nil, []string{"shop: The inbox and outbox", "post: The inbox and outbox"}},
	} {
		compared := comparison{found: []system.Finding{{Services: []int{0}, Remedy: "refused"}}, names: []string{"shop"}}
		r := compared.addTo(Judge([]Facts{service("shop", c.database, c.broker), service("post", c.database, c.broker)}, time.Now()))
		got := r.NotCompared
		for _, p := range r.Lines() {
			parts, _, _ := strings.Cut(p.Text, " cannot be read: ")
			got = append(got, p.Where()+": "+parts)
		}
		if !slices.Equal(got, c.want) || len(r.Figures().Problems) != 8 {
			t.Errorf("%s: got %q, want %q; the metrics have %v", name, got, c.want, r.Figures().Problems)
		}
	}
}

func TestGroupIsNotCalledStoppedWhileItsDatabaseIsUnavailable(t *testing.T) {
	t.Parallel()
	sub := transport.Subscription{Topic: "orders", Group: "mail"}
	for want, err := range map[string]error{
		"unreachable":         &net.OpError{Op: "dial", Err: errors.New("refused")},
		"unreachable stopped": &pgconn.PgError{Code: "42501"}, // only the command lacks a right
	} {
		f := Facts{Service: "shop", Declared: []transport.Subscription{sub}, HasInbox: true, InboxErr: err}
		f.Broker.Groups = map[transport.Subscription]GroupFacts{sub: {}}
		r := Judge([]Facts{f}, time.Now())
		var kinds []string
		for _, p := range r.Lines() {
			kinds = append(kinds, p.Kind)
		}
		if g := r.Groups[0]; strings.Join(kinds, " ") != want || g.Level < Unknown || g.has("stopped") != strings.Contains(want, "stopped") {
			t.Errorf("the lines are %q, want %q; the group has %v", kinds, want, g.Problems)
		}
	}
}

func TestGroupIsNotCalledStoppedWhileItsDatabaseIsReadOnly(t *testing.T) {
	t.Parallel()
	sub := transport.Subscription{Topic: "orders", Group: "mail"}
	for _, c := range []struct {
		readOnly, stopped bool
		reporting         int
	}{{true, false, 1}, {true, true, 0}, {false, true, 1}} {
		f := Facts{Service: "shop", Declared: []transport.Subscription{sub}, HasInbox: true, InboxReadOnly: c.readOnly}
		f.Failing = map[transport.Subscription]FailingFacts{sub: {Members: make([]consume.Member, c.reporting)}}
		f.Broker.Groups = map[transport.Subscription]GroupFacts{sub: {}}
		if g := Judge([]Facts{f}, time.Now()).Groups[0]; g.Level < Unknown || g.has("stopped") != c.stopped {
			t.Errorf("%+v: the group has %v", c, g.Problems)
		}
	}
}

func TestGroupWhoseProcessesRunIsNotToldToStartThem(t *testing.T) {
	t.Parallel()
	sub := transport.Subscription{Topic: "orders", Group: "mail"}
	for name, c := range map[string]struct {
		reporting int
		silent    []inboxstore.Silent
		want      string
	}{
		"running":         {1, nil, "cannot reach the broker"},
		"silent":          {1, []inboxstore.Silent{{Host: "a/1"}}, "start its service"},
		"killed long ago": {0, nil, "start its service"},
	} {
		f := Facts{Service: "shop", HasInbox: true}
		f.Inbox = []inbox.Activity{{Subscription: inbox.Subscription{Topic: sub.Topic, Group: sub.Group}, Reported: &transport.GroupState{Members: c.reporting}}}
		f.Failing = map[transport.Subscription]FailingFacts{sub: {Members: []consume.Member{{Host: "a/1"}}, Silent: c.silent}}
		f.Broker.Groups = map[transport.Subscription]GroupFacts{sub: {}}
		if p := Judge([]Facts{f}, time.Now()).Problems[0]; p.Kind != "stopped" || !strings.Contains(p.Text, c.want) {
			t.Errorf("%s: got %v, want %q", name, p, c.want)
		}
	}
}

func TestSilentProcessesOfAServiceShareALine(t *testing.T) {
	t.Parallel()
	now := time.Now()
	a, b := inboxstore.Silent{Host: "a/1", Since: now}, inboxstore.Silent{Host: "b/1", Since: now}
	service := func(name string, groups ...[]inboxstore.Silent) Facts {
		f := Facts{Service: name, Failing: make(map[transport.Subscription]FailingFacts)}
		for i, silent := range groups {
			sub := transport.Subscription{Topic: fmt.Sprint("t", i), Group: name}
			f.Declared, f.Failing[sub] = append(f.Declared, sub), FailingFacts{Silent: silent}
		}
		return f
	}
	r := Judge([]Facts{
		service("mail", []inboxstore.Silent{a}, nil),
		service("post", []inboxstore.Silent{a}, []inboxstore.Silent{a}),
		service("shop", []inboxstore.Silent{b}, []inboxstore.Silent{a, b}),
	}, now)
	var got []string
	for _, p := range r.Lines() {
		if p.Kind == "silent" {
			got = append(got, fmt.Sprint(p.Where(), ": ", strings.Count(p.Text, " since ")))
		}
	}
	if want := []string{"mail, group mail on t0: 1", "post: 1", "shop: 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
