package dbpool

import (
	"database/sql"
	"database/sql/driver"
	"net"
	"reflect"
)

// Discard closes c, so that its pool does not use it again. No [sql.Tx] may be open on c.
func Discard(c *sql.Conn) {
	_ = c.Raw(func(raw any) error {
		if pgx := pgxConnOf(raw); pgx.Conn != nil { // database/sql would only return it to a pgxpool
			pgx.close()
		}
		return driver.ErrBadConn
	})
}

// SessionOf returns a comparable value that is equal whenever a pool lends the same connection to the
// server, or nil if there is none. While the caller keeps the value, no other connection has it.
func SessionOf(c *sql.Conn) (session any) {
	_ = c.Raw(func(raw any) error { // fails only if c is closed
		if pgx := pgxConnOf(raw); pgx.Conn != nil { // a pgxpool lends it in a new wrapper each time
			session = pgx.Conn
		} else if reflect.TypeOf(raw).Kind() == reflect.Pointer {
			session = raw
		}
		return nil
	})
	return session
}

// socketOf returns the network connection of MySQL's driver, or nil.
//
// Closing it is the only way to end a Commit or Rollback that gets no answer: they have no context,
// and the driver's Close must not run at the same time. A call that is only abandoned would keep its
// place in the pool.
func socketOf(raw any) net.Conn {
	socket, _ := find[net.Conn, driver.Conn](raw, wrappersMost)
	return socket
}

// wrappersMost is through how many wrappers find looks.
const wrappersMost = 8

// find returns x if it is a T. Otherwise it searches the fields of x that are a T or implement Wrapped,
// also private ones. It changes nothing.
//
// find is for three things that have no public way: the connection inside a driver that wraps another
// one, the socket of MySQL's driver, and the pool behind stdlib.OpenDBFromPool. If it finds nothing,
// [Pool.Unknowns] says so at the start.
func find[T, Wrapped any](x any, wrappers int) (found T, ok bool) {
	if found, ok = x.(T); ok || x == nil || wrappers < 0 {
		return found, ok
	}
	v := reflect.Indirect(reflect.ValueOf(x))
	if v.Kind() != reflect.Struct {
		return found, false
	}
	if !v.CanAddr() {
		v = reflect.New(v.Type()).Elem()
		v.Set(reflect.ValueOf(x))
	}
	for i := range v.NumField() { //nolint:modernize // Value.Fields allocates, and this may run in each transaction
		field := v.Field(i)
		if t := field.Type(); t != reflect.TypeFor[T]() && !t.Implements(reflect.TypeFor[Wrapped]()) || field.IsZero() {
			continue
		}
		readable := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
		if found, ok = find[T, Wrapped](readable.Interface(), wrappers-1); ok {
			break
		}
	}
	return found, ok
}
