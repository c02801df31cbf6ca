package status

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// silentServer neither accepts nor refuses a connection.
type silentServer struct{ driver.Connector }

func (silentServer) Connect(ctx context.Context) (driver.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestDatabaseThatHangsDoesNotAffectOtherServices(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		db := sql.OpenDB(silentServer{})
		defer db.Close()
		at := fleet.Tables{DB: db, OnServer: true}
		billing := fleet.Service{
			Name:     "billing",
			Inbox:    &fleet.Inbox{At: at, Open: func(ctx context.Context) (*inbox.Inbox, error) { return nil, db.PingContext(ctx) }},
			Outboxes: []*fleet.Outbox{{At: at, Open: func(ctx context.Context) (*outbox.Operator, error) { return nil, db.PingContext(ctx) }}},
			Broker: &fleet.Broker{Open: func(ctx context.Context) (transport.Transport, func() error, error) {
				return nil, nil, db.PingContext(ctx)
			}},
		}
		s.flow(1)
		s.publish(2, "order.placed")
		await.Virtual(10 * time.Second)
		s.broker.lag = 1
		w, began := NewWatcher([]fleet.Service{billing, s.service}), time.Now()
		r := w.Look(s.t.Context())
		if took := time.Since(began); took > 2*fleet.PingTimeout {
			s.t.Errorf("the reading took %v", took)
		}
		if lines := r.Lines(); len(lines) != 1 || lines[0].Service != "billing" || lines[0].Kind != "unreachable" {
			s.t.Errorf("got %v, want one line about billing", lines)
		}
		if g := r.Groups[0]; g.Level != Fine || g.Lag != 1 || g.Oldest < 10*time.Second {
			s.t.Errorf("the healthy group has %+v and %v", g.GroupState, g.Problems)
		}

		s.broker.lag = 2 // the second message may come from billing
		if g := w.Look(s.t.Context()).Groups[0]; g.Level != Unknown || !strings.Contains(g.Problems[0].Text, "billing") {
			s.t.Errorf("got %v, want an unknown age because of billing", g.Problems)
		}
	})
}
