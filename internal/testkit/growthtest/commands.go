package growthtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/swapstatus"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/verify"
)

// Service is a service whose tables [Fill] has filled.
type Service struct {
	db    *sql.DB
	in    *inbox.Inbox
	box   *outbox.Operator
	fleet []fleet.Service
	bill  string // the id of the first bill
}

// Open returns the service in db, which has that many events.
func Open(db *sql.DB, events int) (*Service, error) {
	in, inboxErr := inbox.New(db)
	box, outboxErr := outbox.NewOperator(db)
	if err := errors.Join(inboxErr, outboxErr); err != nil {
		return nil, err
	}
	return &Service{db: db, in: in, box: box, fleet: []fleet.Service{fleet.Of("shop", in, box)}, bill: fmt.Sprint("e", events/bills)}, nil
}

// Command does the work of a command or a page. It changes nothing.
type Command struct {
	Name string

	want int
	find func(context.Context, *Service) (found int, err error)
}

// Run returns an error unless the command finds all that it should.
func (c Command) Run(ctx context.Context, s *Service) error {
	found, err := c.find(ctx, s)
	if err == nil && found != c.want {
		return fmt.Errorf("%s has found %d events, want %d", c.Name, found, c.want)
	}
	return err
}

// Commands returns all commands.
func Commands() []Command {
	hourAgo := time.Now().Add(-time.Hour)
	return []Command{
		{"verify --since", recent + 1, compare(verify.Options{Since: hourAgo})},
		{"verify --topic", bills, compare(verify.Options{Topics: []string{"bills"}})},
		{"swap status", 2, swapStatus}, // the outbox and one group
		{"trace", 1, traceID},
		{"trace --key", 3 * bills, traceKey}, // published, scheduled and stored
		{"erase --id", 1, search(func(s *Service) erase.Order { return erase.Order{IDs: []string{s.bill}} })},
		{"erase --key", 3 * bills, search(func(*Service) erase.Order { return erase.Order{Keys: []string{"bill"}} })},
		{"deadletter list --group", bills, parked(inbox.Filter{State: inbox.StateDead, Group: "accounts"})},
		{"deadletter list --group --class", bills, parked(inbox.Filter{State: inbox.StateDead, Group: "accounts", Class: "permanent"})},
		{"deadletter list --group, a large one", 9, parked(inbox.Filter{State: inbox.StateDead, Group: "archive", Limit: 9})},
		{"deadletter list --topic", bills, parked(inbox.Filter{State: inbox.StateDead, Topic: "bills"})},
		{"deadletter list --key", bills, parked(inbox.Filter{State: inbox.StateDead, Key: "bill"})},
		{"waiting list --group", 0, parked(inbox.Filter{State: inbox.StateWaiting, Group: "accounts"})},
		{"waiting list --group, a large one", 9, parked(inbox.Filter{State: inbox.StateWaiting, Group: "archive", Limit: 9})},
		{"inbox forget --key", 10, forget},
		{"the audit of a key", bills, audit},
		{"outbox list", 100, rows(outbox.Filter{})},
		{"outbox list --key", bills, rows(outbox.Filter{Key: "bill"})},
		{"outbox list --topic", bills, rows(outbox.Filter{Topic: "bills"})},
		{"outbox list --topic, a large one", 100, rows(outbox.Filter{Topic: "orders"})},
		{"outbox list --since", recent, rows(outbox.Filter{Since: hourAgo})},
		{"outbox list --state pending", 0, rows(outbox.Filter{State: outbox.StatePending})},
		{"outbox list --state failed", 1, rows(outbox.Filter{State: outbox.StateFailed})},
		{"outbox list --state discarded", 1, rows(outbox.Filter{State: outbox.StateDiscarded})},
		{"outbox list --state scheduled --key", bills, rows(outbox.Filter{State: outbox.StateScheduled, Key: "bill"})},
		{"outbox replay --key", bills, replay},
	}
}

func compare(o verify.Options) func(context.Context, *Service) (int, error) {
	return func(ctx context.Context, s *Service) (applied int, err error) {
		r, err := verify.Compare(ctx, []verify.Service{s.fleet[0].ForVerify()}, o)
		for i := 0; err == nil && i < len(r.Groups); i++ {
			applied += int(r.Groups[i].Applied)
		}
		return applied, err
	}
}

func swapStatus(ctx context.Context, s *Service) (int, error) {
	topics, err := swapstatus.Read(ctx, s.fleet, swapstatus.Options{Topics: []string{"bills"}})
	if err != nil {
		return 0, err
	}
	return len(topics[0].Parts), nil
}

func traceID(ctx context.Context, s *Service) (int, error) {
	events, err := trail.Of(ctx, s.fleet, []string{s.bill})
	return len(events), err
}

func traceKey(ctx context.Context, s *Service) (int, error) {
	r, err := trail.ByKey(ctx, s.fleet, "bill", "")
	return len(r.Events), err
}

func search(order func(*Service) erase.Order) func(context.Context, *Service) (int, error) {
	return func(ctx context.Context, s *Service) (int, error) {
		o := order(s)
		o.DryRun = true
		r, err := erase.Events(ctx, []erase.Service{{Name: "shop", Inbox: s.db, Outboxes: []erase.Tables{{DB: s.db}}}}, o)
		if err != nil {
			return 0, err
		}
		return len(r.Items), nil
	}
}

func parked(f inbox.Filter) func(context.Context, *Service) (int, error) {
	return func(ctx context.Context, s *Service) (int, error) {
		found, err := s.in.Parked(ctx, f)
		return len(found), err
	}
}

func forget(ctx context.Context, s *Service) (int, error) {
	return s.in.Forget(ctx, inbox.ForgetRequest{Group: "shipping", Key: "k7", By: "ada", Why: "a test", DryRun: true})
}

func audit(ctx context.Context, s *Service) (int, error) {
	found, err := s.in.LatestAudits(ctx, inbox.AuditFilter{Key: "bill"})
	return len(found), err
}

func rows(f outbox.Filter) func(context.Context, *Service) (int, error) {
	return func(ctx context.Context, s *Service) (int, error) {
		found, err := s.box.Rows(ctx, f)
		return len(found), err
	}
}

func replay(ctx context.Context, s *Service) (int, error) {
	n, err := s.box.Replay(ctx, outbox.Order{Filter: outbox.Filter{Key: "bill"}, By: "ada", Why: "a test", DryRun: true})
	return int(n), err
}
