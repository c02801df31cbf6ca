package jsonfields

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/events/metadata"
)

// A producer lists the fields that it may omit, so that a consumer can distinguish an omitted field
// from a renamed one. The list is a wire format: paths separated by commas, as in
// "coupon,lines.note,meta.*". Lists and pointers add nothing to a path.
const (
	noPaths   = "-"  // the whole list, if no field is optional
	anyPath   = "*"  // ends a path, and matches everything below it
	anyMember = "{}" // matches one name, such as the key of a map

	maxOptionalBytes = 1 << 10
)

// Optional returns the list of the paths that encoding/json may omit when it writes rt. It is empty
// if rt marshals itself: its fields are then unknown, like those of an external producer.
var Optional = cached(func(rt reflect.Type) string {
	if WritesJSON(rt) {
		return ""
	}
	// A list that is too long drops its deepest paths first, so that the outer fields stay checked.
	for _, depth := range []int{-1, 3, 2, 1} {
		list := strings.Join(optionalPaths(rt, "", nil, depth), ",")
		if len(list) <= maxOptionalBytes && metadata.Printable(list) {
			return cmp.Or(list, noPaths)
		}
	}
	return anyPath
})

// optionalPaths returns the optional paths below prefix, which is empty or ends with a dot. outer
// contains the types around rt. depth is how many levels of structs are listed, or negative for all.
func optionalPaths(rt reflect.Type, prefix string, outer []reflect.Type, depth int) (paths []string) {
	recursive := slices.Contains(outer, rt)
	outer = append(outer, rt)
	switch kind := rt.Kind(); {
	case rt == reflect.TypeFor[time.Time]():
	case kind == reflect.Pointer && !recursive:
		return optionalPaths(rt.Elem(), prefix, outer, depth)
	case recursive, kind == reflect.Interface, WritesJSON(rt):
		return []string{prefix + anyPath}
	case WritesText(rt):
	case kind == reflect.Map && !mayHaveFields(rt):
		return []string{prefix + anyPath}
	case kind == reflect.Map: // anyPath would hide a renamed field in the values
		return append([]string{prefix + anyMember}, optionalPaths(rt.Elem(), prefix+anyMember+".", outer, depth)...)
	case kind == reflect.Slice, kind == reflect.Array:
		return optionalPaths(rt.Elem(), prefix, outer, depth)
	case kind == reflect.Struct && depth == 0:
		return []string{prefix + anyPath}
	case kind == reflect.Struct:
		for _, f := range Fields(rt) {
			if !f.Required() {
				paths = append(paths, prefix+f.JSON)
			}
			paths = append(paths, optionalPaths(f.Type, prefix+f.JSON+".", outer, depth-1)...)
		}
	}
	return paths
}

// covers reports whether a list from [Optional] allows the producer to omit the field at path.
func covers(list string, path []string) bool {
	for list != "" {
		pattern, rest, _ := strings.Cut(list, ",")
		if matches(strings.TrimSpace(pattern), path) {
			return true
		}
		list = rest
	}
	return false
}

// matches ignores case, as encoding/json does. It does not split pattern, because a name may contain
// a dot.
func matches(pattern string, path []string) bool {
	for _, name := range path {
		first, rest, _ := strings.Cut(pattern, ".")
		switch n := len(name); {
		case pattern == anyPath:
			return true
		case name == element:
		case pattern == "":
			return false
		case first == anyMember, name == anyMember:
			pattern = rest
		case len(pattern) >= n && strings.EqualFold(pattern[:n], name) && (len(pattern) == n || pattern[n] == '.'):
			pattern = strings.TrimPrefix(pattern[n:], ".")
		default:
			return false
		}
	}
	return pattern == ""
}
