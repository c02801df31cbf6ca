// Package nilcheck finds nil pointers inside interfaces, and explains the nil that a getter of the
// app returns.
package nilcheck

import (
	"errors"
	"reflect"
)

// The errors for a use of nil. A nil value cannot carry the name that was asked for, so
// package config logs that name.
var (
	ErrOutbox = errors.New("outbox is nil: give App.Outbox a name that the configuration file has under the key outboxes, " +
		"or check the error of outbox.New")
	ErrInbox = errors.New("inbox is nil: add the key inbox to the configuration file, or check the error of inbox.New")
	ErrDB    = errors.New("database is nil: give App.DB a name that the configuration file has under the key databases, " +
		"or check the error of sql.Open")
	ErrPool = errors.New("pool is nil: pass pgxdb.WithPools() to seambus.Open, and give pgxdb.Pool a PostgreSQL database " +
		"that the configuration file has under the key databases")
)

// IsNil reports whether v is nil or contains a nil pointer. Some constructors return such a pointer
// together with an error.
func IsNil(v any) bool {
	if v == nil {
		return true
	}
	r := reflect.ValueOf(v)
	return r.Kind() == reflect.Pointer && r.IsNil()
}
