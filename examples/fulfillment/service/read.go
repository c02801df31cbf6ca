package service

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Order is the service's state of an order. It may be older than the monolith's while events are in
// transit.
type Order struct {
	ID      int64
	Status  string
	Version uint64
}

// ErrNoOrder is returned if the service has received no event of the order.
var ErrNoOrder = errors.New("no such order here")

// Order returns the service's state of an order.
func (s *Service) Order(ctx context.Context, id int64) (Order, error) {
	return s.read(ctx, s.db, id)
}

// querier is the database or a transaction.
type querier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

func (s *Service) read(ctx context.Context, from querier, id int64) (Order, error) {
	o := Order{ID: id}
	query := s.db.placeholders(`SELECT status, version FROM fulfillment_orders WHERE order_id = ?`)
	err := from.QueryRowContext(ctx, query, id).Scan(&o.Status, &o.Version)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return Order{}, fmt.Errorf("service: order %d: %w", id, ErrNoOrder)
	case err != nil:
		return Order{}, fmt.Errorf("service: order %d: %w", id, err)
	}
	return o, nil
}
