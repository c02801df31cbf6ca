package file

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/safetext/password"
)

// envPrefix is the prefix of environment variables that override a configuration.
const envPrefix = "SEAMBUS_"

// override is a value from the environment or a flag.
type override struct {
	path  []string
	value *node
}

// apply replaces values of the file by those of the environment, and both by those of flags.
func (d *decoder) apply(root *node, flags []string) {
	var all []override
	texts := append([]string{string(d.source.Text)}, flags...)
	for name, value := range d.Env {
		if strings.HasPrefix(name, envPrefix) {
			texts = append(texts, value)
		}
	}
	references, keys := strings.Join(texts, "\n"), d.keys(d.typ, root, false, true)
	for name, value := range d.Env {
		rest, ok := strings.CutPrefix(name, envPrefix)
		if !ok || rest == "" || rest == "VERSION" || value == "" { // the environment cannot set the version of the file
			continue
		}
		if path := match(rest, keys); path != nil {
			all = append(all, override{path, &node{kind: scalar, text: value, at: origin{where: name, trusted: true}}})
		} else if !belongsElsewhere(rest, value, references) {
			d.unknown(rest, root)
		}
	}
	all = d.withoutSlips(all, root, flags)
	slices.SortFunc(all, func(a, b override) int {
		return cmp.Or(len(a.path)-len(b.path), strings.Compare(a.value.at.where, b.value.at.where))
	})
	for _, text := range flags {
		key, value, ok := strings.Cut(text, "=")
		at := origin{where: "--set " + Printable(key)}
		if strings.Contains(key, ":") && password.MayBeIn(text) { // a URL without a key
			at, ok = origin{where: "--set"}, false
		}
		if path := strings.Split(key, "."); ok && !slices.Contains(path, "") {
			all = append(all, override{path, &node{kind: scalar, text: value, at: at}})
		} else {
			d.bad(at, "", "is not key=value", "write dots between the parts of the setting's name")
		}
	}
	for _, o := range all {
		d.unfoldAbove(root, o.path)
		root.set(o.path, o.value)
	}
}

// unfoldAbove converts the URL of a transport into a block if path is one of its settings.
func (d *decoder) unfoldAbove(root *node, path []string) {
	depth := map[string]int{"transport": 1, "transports": 2}[path[0]]
	if depth == 0 || len(path) <= depth {
		return
	}
	if n := root.lookup(path[:depth]); n != nil && n.kind == scalar {
		d.unfold(n, Printable(strings.Join(path[:depth], ".")))
	}
}

// variable returns the name of the environment variable for a key, without [envPrefix].
func variable(key ...string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z':
			return r - 'a' + 'A'
		case r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
			return r
		default:
			return '_'
		}
	}, strings.Join(key, "_"))
}

// These parts of a key stand for a name that users choose and that the file does not contain.
const (
	anyName = "NAME"
	anyPair = "TOPIC/GROUP"
)

// keys returns the paths of all keys below at. Where users choose a transport or a name, it uses
// those in the file. If others is true, or if the file has no name, it adds the other transports, and
// [anyName] or [anyPair].
func (d *decoder) keys(t reflect.Type, at *node, slash, others bool) (all [][]string) {
	t = base(t)
	below := func(name string, t reflect.Type, slash bool) {
		for _, path := range d.keys(t, at.child(name), slash, others) {
			all = append(all, append([]string{name}, path...))
		}
	}
	if t.Kind() != reflect.Map {
		all = append(all, nil)
	}
	switch {
	case isTransport(t):
		for s := range settingsOf(d.source.Drivers) {
			inURL := func(scheme string) bool { return at != nil && strings.HasPrefix(at.text, scheme) }
			if name := s.Scheme(); others || at.child(name) != nil || slices.ContainsFunc(broker.SettingsOf(s).URLSchemes(), inURL) {
				below(name, reflect.TypeOf(s), false)
			}
		}
	case block(t):
		for _, f := range fields(t) {
			below(f.name, f.typ, f.is("slash"))
		}
	case t.Kind() == reflect.Map:
		var names []entry
		if at != nil {
			names = at.keys
		}
		for _, e := range names {
			below(e.name, t.Elem(), false)
		}
		name := anyName
		if slash {
			name = anyPair
		}
		if others || names == nil {
			below(name, t.Elem(), false)
		}
	}
	return all
}

// match returns the key that a variable sets, or nil. If the file does not contain the name in the
// key, match chooses the shortest possible name.
func match(rest string, keys [][]string) (found []string) {
	shortest := len(rest)
	for _, key := range keys {
		i := slices.IndexFunc(key, func(part string) bool { return part == anyName || part == anyPair })
		if i < 0 {
			if variable(key...) == rest {
				return key
			}
			continue
		}
		name, begins := strings.CutPrefix(rest, variable(key[:i]...)+"_")
		name, ends := strings.CutSuffix(name, "_"+variable(key[i+1:]...))
		if !begins || !ends || name == "" || len(name) >= shortest || key[i] == anyPair && strings.Count(name, "_") != 1 {
			continue
		}
		shortest, found = len(name), slices.Clone(key)
		if found[i] = strings.ToLower(name); key[i] == anyPair {
			found[i] = strings.Replace(found[i], "_", "/", 1)
		}
	}
	return found
}
