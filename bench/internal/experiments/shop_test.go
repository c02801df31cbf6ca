package experiments

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/seambus/seambus/bench/internal/stand"
)

// In each case the path does something else with order 20, and the run must notice it.
func TestShopFindsWrongEffects(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		order    int
		invoices []int
		want     string
	}{
		{"correct", 20, []int{20}, ""},
		{"billed twice", 20, []int{20, 20}, "invoice 20"},
		{"another order billed", 20, []int{999}, "47 of them"},
		{"overtaken", 20 + shopKeys, []int{20 + shopKeys}, "out of their key's order"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			start := func(ctx context.Context, s *shop) (path, error) {
				s.db.SetMaxOpenConns(1)
				run := func(statement string, n int) error {
					_, err := s.db.ExecContext(ctx, statement, n)
					return err
				}
				return path{ordered: true, stop: func() error { return nil }, place: func(e placed) error {
					order, invoices := e.N, []int{e.N}
					if e.N == 20 {
						order, invoices = c.order, c.invoices
					}
					for _, n := range invoices {
						_ = s.bill(placed{N: n}, run) // a broker would not tell the producer
					}
					return run(s.insertOrder, order)
				}}, nil
			}
			_, err := load{service: stand.SQLite, events: 32}.side(c.name, start).Run(t.Context())
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("error %v, want %q", err, c.want)
			}
		})
	}
}

// inProcess returns a path whose producer inserts the order, and then calls rest.
func inProcess(h halves, rest func(s *shop, e placed, run txExec) error) startPath {
	return func(ctx context.Context, s *shop) (path, error) {
		s.db.SetMaxOpenConns(1)
		run := func(statement string, n int) error {
			_, err := s.db.ExecContext(ctx, statement, n)
			return err
		}
		return path{halves: h, stop: func() error { return nil }, place: func(e placed) error {
			return errors.Join(run(s.insertOrder, e.N), rest(s, e, run))
		}}, nil
	}
}

func TestShopChecksTheInvoicesOfEachGroup(t *testing.T) {
	t.Parallel()
	start := inProcess(nil, func(s *shop, e placed, run txExec) error {
		last := e.of(2)
		if e.N == 20 {
			last.N = 999
		}
		return errors.Join(s.bill(e, run), s.bill(e.of(1), run), s.bill(last, run))
	})
	_, err := load{service: stand.SQLite, events: 32, groups: 3}.side("wrong in the last group", start).Run(t.Context())
	if want := "48 orders have 144 invoices, 143 of them"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

// invoicesAsEvents lets the invoices stand for the stored events of a path.
type invoicesAsEvents struct{ halves }

func (invoicesAsEvents) pause() error  { return nil }
func (invoicesAsEvents) table() string { return "invoices0" }

func TestProducerAloneFindsAnOrderWithoutItsEvent(t *testing.T) {
	t.Parallel()
	start := inProcess(invoicesAsEvents{}, func(s *shop, e placed, run txExec) error {
		if e.N == 20 {
			return nil
		}
		return s.bill(e, run)
	})
	_, err := load{service: stand.SQLite, events: 32}.producing("loses an event", start).Run(t.Context())
	if want := "48 orders and 47 events are stored"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}
