package dbpool

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"reflect"
)

// This file closes connections. It uses reflection, because this package imports no driver.

// Discard closes c, so that its pool does not use it again. No [sql.Tx] may be open on c.
func Discard(c *sql.Conn) {
	_ = c.Raw(func(raw any) error {
		closePgx(raw)
		return driver.ErrBadConn
	})
}

// closePgx closes the connection under one of pgx's stdlib driver. With stdlib.OpenDBFromPool,
// database/sql would only return it to pgx's own pool.
func closePgx(raw any) {
	conn := findPgx(reflect.ValueOf(raw), ".Conn", reflect.TypeFor[driver.Conn](), wrappersMost)
	if !conn.IsValid() {
		return
	}
	if c, ok := reflect.TypeAssert[interface{ Close(context.Context) error }](conn); ok {
		ctx, cancel := context.WithTimeout(context.Background(), pingPatience)
		defer cancel()
		_ = c.Close(ctx) // it is closed also after an error
	}
}

// findPgx returns the field of v that points to a type of pgx, or the zero Value. name is the type's
// name after the path of pgx's module. It also looks into the fields that implement wrapped.
func findPgx(v reflect.Value, name string, wrapped reflect.Type, wrappers int) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || wrappers < 0 {
		return reflect.Value{}
	}
	for _, field := range v.Fields() {
		t := field.Type()
		if t.Kind() == reflect.Pointer && t.Elem().PkgPath()+"."+t.Elem().Name() == pgxModule+name && !field.IsNil() {
			return reflect.NewAt(t.Elem(), field.UnsafePointer()) // the field is not exported
		}
		if !t.Implements(wrapped) {
			continue
		}
		if found := findPgx(field, name, wrapped, wrappers-1); found.IsValid() {
			return found
		}
	}
	return reflect.Value{}
}

const pgxModule = "github.com/jackc/pgx/v5"

// wrappersMost is through how many wrapping drivers findPgx and closeSocket look.
const wrappersMost = 8

// closeSocket closes the network connection in the fields of a driver's connection, if it finds one.
//
// This is the only way to end a Commit or Rollback of MySQL's driver that gets no answer: they have
// no context, and the driver's Close must not run at the same time. A call that is only abandoned
// would keep its place in the pool.
func closeSocket(conn reflect.Value, wrappers int) {
	for conn.Kind() == reflect.Pointer || conn.Kind() == reflect.Interface {
		conn = conn.Elem()
	}
	if conn.Kind() != reflect.Struct || wrappers < 0 {
		return
	}
	for _, field := range conn.Fields() {
		switch {
		case field.Type() == reflect.TypeFor[net.Conn]() && field.CanAddr() && !field.IsNil():
			_ = (*(*net.Conn)(field.Addr().UnsafePointer())).Close() // the field is not exported
		case field.Type().Implements(reflect.TypeFor[driver.Conn]()):
			closeSocket(field, wrappers-1)
		}
	}
}
