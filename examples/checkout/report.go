package main

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// correct lists what the ledger may have about an order at the end, by the order's trouble.
var correct = map[string][]string{
	"":       {"ship"},
	soldOut:  {"cancel refund"},
	unpaid:   {"cancel release"},
	paidLate: {"cancel refund release"},
}

type report struct{ completed, compensated, wrong int }

func (r report) String() string {
	return fmt.Sprintf("completed %d · compensated %d · open or wrong %d", r.completed, r.compensated, r.wrong)
}

// audit compares the ledger with the orders.
func audit(ctx context.Context, db *sql.DB, orders int) (r report, _ error) {
	rows, err := db.QueryContext(ctx, `SELECT order_id, action FROM ledger ORDER BY action`)
	if err != nil {
		return r, err
	}
	defer rows.Close()
	actions := map[string][]string{}
	for rows.Next() {
		var id, action string
		if err := rows.Scan(&id, &action); err != nil {
			return r, err
		}
		actions[id] = append(actions[id], action)
	}
	for n := range orders {
		switch got := strings.Join(actions[order(n).OrderID], " "); {
		case !slices.Contains(correct[order(n).Trouble], got):
			r.wrong++
		case got == "ship":
			r.completed++
		default:
			r.compensated++
		}
	}
	return r, rows.Err()
}
