package file

import (
	"cmp"
	"errors"
	"reflect"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport"
)

// decoder reads nodes into structs, and collects the problems in its File.
type decoder struct {
	File
	source   Source
	typ      reflect.Type // of the whole configuration
	declared []string     // names under the key transports
}

// decode reads n into v, which is described by f. It returns true if there was no problem.
func (d *decoder) decode(n *node, v reflect.Value, key string, f field) bool {
	before := len(d.Problems)
	t := v.Type()
	if n.kind == null && (block(base(t)) || t.Kind() == reflect.Map) { // so tls: without keys is on
		n.kind = mapping
	}
	switch {
	case n.kind == broken:
		return false
	case n.kind == null && (f.is("required") || isTransport(t)):
		d.bad(n.at, key, "has no value", "write one")
		n.kind = broken
	case n.kind == null: // v keeps its default
	case isTransport(t):
		v.Set(reflect.ValueOf(d.transport(n, key)).Convert(t))
	case t.Kind() == reflect.Pointer:
		fresh := reflect.New(t.Elem())
		if d.decode(n, fresh.Elem(), key, f) || block(t.Elem()) { // set an invalid block too, so that later checks know that it exists
			v.Set(fresh)
		}
	case isLink(t):
		d.link(n, v, key)
	case t == secretType && f.is("url"):
		d.wholeURL(n, v, key)
	case t == secretType:
		d.secret(n, v, key)
	case t.Kind() == reflect.Struct:
		d.block(n, v, key)
	case t.Kind() == reflect.Map:
		d.table(n, v, key, f)
	case t.Kind() == reflect.Slice:
		d.list(n, v, key, f)
	default:
		d.scalar(n, v, key, f)
	}
	return len(d.Problems) == before
}

func (d *decoder) is(n *node, want kind, key, remedy string) bool {
	if n.kind == want {
		return true
	}
	d.bad(n.at, key, "is "+[]string{"a single value", "a list", "a mapping", "empty"}[n.kind], remedy)
	return false
}

func (d *decoder) block(n *node, v reflect.Value, key string) {
	if !d.is(n, mapping, key, "write its settings below it") {
		return
	}
	before, all := len(d.Problems), fields(v.Type())
	for _, e := range n.keys {
		known := false
		for _, f := range all {
			if f.name != e.name {
				continue
			}
			known = true
			if e.value.kind == scalar && f.optionalBlock() {
				d.onOrOff(e.value, v, join(key, e.name), f)
			} else {
				d.decode(e.value, v.FieldByIndex(f.index), join(key, e.name), f)
			}
		}
		if !known {
			d.bad(e.at, join(key, Printable(e.name)), "is unknown", nearestKey(e.name, all))
		}
	}
	n.dropEmpty()
	for _, f := range all {
		if f.is("required") && n.child(f.name) == nil {
			d.bad(n.at, join(key, f.name), "is missing", "add it")
		}
	}
	if len(d.Problems) == before {
		d.check(n, v, key)
	}
}

// onOrOff reads a single value that stands for the optional block f of parent. True means the block with
// its defaults. False leaves out a block of a transport, such as tls or create. Elsewhere it is refused,
// because a subscription without the block retry still retries.
func (d *decoder) onOrOff(n *node, parent reflect.Value, key string, f field) {
	v := parent.FieldByIndex(f.index)
	text, err := d.peek(n.text)
	on, isBool := resolve[bool](text)
	ofTransport := strings.HasPrefix(key, "transport")
	switch {
	case err != nil:
		d.wrong(n, key, "", err)
	case on:
		d.decode(&node{kind: mapping, at: n.at}, v, key, f)
		return
	case isBool && ofTransport, text == "none" && f.is("none"):
		v.SetZero()
		if f.off != "" {
			parent.FieldByName(f.off).SetBool(true)
		}
		return
	case ofTransport:
		d.bad(n.at, key, Shown(n.text)+" is a single value", "write its settings below it, or true or false")
	case f.is("none"):
		d.bad(n.at, key, Shown(n.text)+" is a single value", "write its settings below it, or none")
	default:
		d.bad(n.at, key, Shown(n.text)+" is a single value", "write its settings below it")
	}
	v.Set(reflect.New(f.typ.Elem())) // so that later checks know that it exists
}

// check calls the struct's own check, if it has one.
func (d *decoder) check(n *node, v reflect.Value, key string) {
	checker, ok := reflect.TypeAssert[transport.Checker](v.Addr())
	if !ok {
		return
	}
	for _, err := range Flat(checker.Check()) {
		var setting *transport.SettingError
		if !errors.As(err, &setting) {
			d.bad(n.at, key, d.Scrub(err.Error()), "")
			continue
		}
		at := n.at
		if setting.Key != "" {
			at = n.where(strings.Split(setting.Key, "."))
		}
		d.bad(at, strings.TrimSuffix(join(key, setting.Key), "."), setting.Problem, setting.Remedy)
	}
}

func (d *decoder) table(n *node, v reflect.Value, key string, f field) {
	if !d.is(n, mapping, key, "write its names below it") {
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for _, e := range n.keys {
		value := reflect.New(v.Type().Elem())
		d.decode(e.value, value.Elem(), join(key, Printable(e.name)), f.element())
		if e.value.kind != null { // add an invalid value too, so that later checks know its name
			v.SetMapIndex(reflect.ValueOf(e.name), value.Elem())
		}
	}
	n.dropEmpty()
}

// element returns the field for the elements of a list or map.
func (f field) element() field {
	f.typ = f.typ.Elem()
	return f
}

func (d *decoder) list(n *node, v reflect.Value, key string, f field) {
	if n.kind == scalar {
		if n = d.split(n, key, f); n == nil {
			return
		}
	}
	if !d.is(n, list, key, "write a list") {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.items), len(n.items)))
	for i, item := range n.items {
		if item.kind == null { // an item has no default
			d.bad(item.at, join(key, strconv.Itoa(i)), "has no value", "write one, or remove the item")
			continue
		}
		d.decode(item, v.Index(i), join(key, strconv.Itoa(i)), f.element())
	}
}

// split returns the list that a text with commas stands for, or nil after a problem. The value of a
// reference may have commas too, unless it is a secret.
func (d *decoder) split(n *node, key string, f field) *node {
	text, written := n.text, ""
	if f.typ.Elem() != secretType {
		value, referred, err := d.expand(text)
		if err != nil {
			d.wrong(n, key, "", err)
			return nil
		}
		if referred {
			text, written = literal(value), n.text
		}
	}
	if d.loginInHost(n, text, key, f) { // before a comma splits its password
		return nil
	}
	all := &node{kind: list, at: n.at}
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if written != "" {
			d.remember(item)
		}
		all.items = append(all.items, &node{kind: scalar, text: item, written: written, at: n.at})
	}
	return all
}

func (d *decoder) scalar(n *node, v reflect.Value, key string, f field) {
	if !d.is(n, scalar, key, "write one value") {
		return
	}
	text, _, err := d.expand(n.text)
	if err != nil {
		d.wrong(n, key, "", err)
		return
	}
	if d.loginInHost(n, text, key, f) {
		return
	}
	if err := setScalar(v, text, f); err != nil {
		d.wrong(n, key, Shown(cmp.Or(n.written, n.text)), err) // not text, which may contain a secret
	}
}

// loginInHost refuses a host that has a login, which the errors of a driver would quote.
func (d *decoder) loginInHost(n *node, text, key string, f field) bool {
	found := f.is("host") && password.MayBeIn(text)
	if found {
		d.bad(n.at, key, "is not host:port", "put the user and the password in their own settings")
	}
	return found
}

func (d *decoder) secret(n *node, v reflect.Value, key string) {
	if !d.is(n, scalar, key, "write ${env:NAME} or ${file:/path}") {
		return
	}
	if !n.at.trusted && !onlyReferences(n.text) {
		d.wrong(n, key, "", errPlainSecret)
		return
	}
	text, referred, err := d.expand(n.text)
	if err != nil {
		d.wrong(n, key, "", err)
		return
	}
	if !referred {
		d.Hide(text)
	}
	v.Set(reflect.ValueOf(transport.NewSecret(text)))
}

func (d *decoder) link(n *node, v reflect.Value, key string) {
	if !d.is(n, scalar, key, "write postgres://…, mysql://… or sqlite://…") {
		return
	}
	l, doubt, err := d.source.ReadLink(&d.Resolver, n.text, n.at.trusted, key)
	if err != nil && doubt.All() {
		n.at.doubtfulURL = key
	}
	if err != nil {
		d.wrong(n, key, "", err)
		return
	}
	v.Set(reflect.ValueOf(l))
}
