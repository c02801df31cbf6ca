package dialect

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
	get := reflect.ValueOf(raw).MethodByName("Conn")
	if !get.IsValid() || get.Type().NumIn() != 0 || get.Type().NumOut() != 1 {
		return
	}
	if c, ok := reflect.TypeAssert[interface{ Close(context.Context) error }](get.Call(nil)[0]); ok {
		ctx, cancel := context.WithTimeout(context.Background(), pingPatience)
		defer cancel()
		_ = c.Close(ctx) // it is closed also after an error
	}
}

// wrappersMost is through how many wrapping drivers closeSocket looks.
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
