package dbpool

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync"
)

// A COMMIT must not be cancelled. If PostgreSQL waits for a synchronous standby, a cancel request only
// ends the wait: the commit succeeds and becomes visible, although a failover would lose it. If the
// connection is just closed, the server keeps waiting, and keeps the transaction's locks.
//
// pgx sends a cancel request whenever a context ends or a read fails, and has no option against it.
// This file uses reflection, because this package imports no driver.

// pgxConn is a *pgconn.PgConn.
type pgxConn interface {
	Conn() net.Conn
	Close(ctx context.Context) error
}

// pgxConnOf returns the connection in a *pgx.Conn or in a driver's connection, or nil. It does not
// allocate.
func pgxConnOf(conn any) pgxConn { return findPgxConn(reflect.ValueOf(conn), wrappersMost) }

func findPgxConn(v reflect.Value, wrappers int) pgxConn {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || wrappers < 0 {
		return nil
	}
	if v.Type().String() == "pgconn.PgConn" && v.CanAddr() {
		conn, _ := reflect.TypeAssert[pgxConn](addressOf(v))
		return conn
	}
	for i := range v.NumField() { //nolint:modernize // Value.Fields allocates, and this runs in each transaction
		field := v.Field(i)
		name := field.Type().String()
		if name != "*pgx.Conn" && name != "*pgconn.PgConn" && !field.Type().Implements(reflect.TypeFor[driver.Conn]()) {
			continue
		}
		if conn := findPgxConn(field, wrappers-1); conn != nil {
			return conn
		}
	}
	return nil
}

// addressOf is [reflect.Value.Addr] for a value that was reached through private fields.
func addressOf(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer())
}

// hangUp makes the running call of conn fail, and sends no cancel request. pgx needs a second
// connection for that request, and each connection has its own copy of the function that dials.
func hangUp(conn pgxConn) {
	config := reflect.ValueOf(conn).Elem().FieldByName("config")
	if config.Kind() == reflect.Pointer && !config.IsNil() {
		refuse := reflect.ValueOf(refuseToDial)
		if dial := config.Elem().FieldByName("DialFunc"); dial.IsValid() && refuse.Type().AssignableTo(dial.Type()) {
			addressOf(dial).Elem().Set(refuse)
		}
	}
	_ = conn.Conn().Close()
}

func refuseToDial(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("a COMMIT is not cancelled")
}

// closeHungUp tells pgx that conn is closed. pgx does not know it if the answer came just before hangUp.
func closeHungUp(conn pgxConn) { _ = conn.Close(context.Background()) }

// unconfirmed returns the error of a COMMIT whose context has ended before the answer.
func unconfirmed(ctx context.Context) error {
	return fmt.Errorf("the database has not confirmed the commit, which may still succeed: %w", ctx.Err())
}

// CommitOnPostgres calls commit, which runs COMMIT on conn, a *pgx.Conn or a driver's connection. If ctx
// ends meanwhile, it closes the connection and sends no cancel request. commit must not return conn
// to a pool.
//
// If conn is nil or not of pgx, the driver may send such a request. Then a success after the end of
// ctx is an error too.
func CommitOnPostgres(ctx context.Context, conn any, commit func(ctx context.Context) error) error {
	pgx := pgxConnOf(conn)
	if pgx == nil || ctx.Err() != nil || ctx.Done() == nil {
		err := commit(ctx)
		if err == nil && ctx.Err() != nil {
			return unconfirmed(ctx)
		}
		return err
	}
	c := &pgxCommit{Context: ctx, conn: pgx}
	c.hungUp.Add(1)
	stop := context.AfterFunc(ctx, c.hangUp)
	err := commit(c)
	if stop() {
		return err
	}
	c.hungUp.Wait()
	if err != nil {
		return unconfirmed(ctx)
	}
	closeHungUp(pgx)
	return nil
}

// pgxCommit is the context of a COMMIT. It has the caller's values, and never ends.
type pgxCommit struct {
	context.Context

	conn   pgxConn
	hungUp sync.WaitGroup
}

// Done implements [context.Context].
func (*pgxCommit) Done() <-chan struct{} { return nil }

// Err implements [context.Context].
func (*pgxCommit) Err() error { return nil }

func (c *pgxCommit) hangUp() {
	defer c.hungUp.Done()
	hangUp(c.conn)
}
