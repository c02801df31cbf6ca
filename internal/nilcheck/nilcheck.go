// Package nilcheck finds nil pointers inside interfaces.
package nilcheck

import "reflect"

// IsNil reports whether v is nil or contains a nil pointer. Some constructors return such a pointer
// together with an error.
func IsNil(v any) bool {
	if v == nil {
		return true
	}
	r := reflect.ValueOf(v)
	return r.Kind() == reflect.Pointer && r.IsNil()
}
