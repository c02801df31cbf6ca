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

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/system"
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
