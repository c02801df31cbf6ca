package experiments

import (
	"context"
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
