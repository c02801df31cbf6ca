package file

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/nodriver"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/transport"
)

// Transport is what the keys transport and transports are read into. A struct with the same fields will do.
type Transport struct {
	Name     string
	Settings transport.Settings // nil without a driver
}

// namedDefault returns the value of the key transport if it is the name of one of the transports.
func (d *decoder) namedDefault(root *node) string {
	if n := root.child("transport"); n != nil && n.kind == scalar {
		if name, err := d.peek(n.text); err == nil && root.child("transports").child(name) != nil {
			return name
		}
	}
	return ""
}

// transportNames returns the names under the key transports.
func transportNames(root *node) (names []string) {
	if n := root.child("transports"); n != nil {
		for _, e := range n.keys {
			if broker.ValidName(e.name) {
				names = append(names, e.name)
			}
		}
	}
	return names
}

// transport reads the transport, which may be a URL or a block.
func (d *decoder) transport(n *node, key string) (t Transport) {
	if key == "transport" && d.Fallback != "" {
		return t
	}
	switch n.kind {
	case mapping:
		if len(n.keys) != 1 {
			d.bad(n.at, key, fmt.Sprintf("specifies %d transports", len(n.keys)), "specify one, with its settings below it")
			return t
		}
	case scalar:
		d.unfold(n, key)
	case list, null, broken:
		d.is(n, scalar, key, "write kafka://host:9092, or kafka: with its settings below it")
	}
	if n.kind != mapping || len(n.keys) != 1 {
		return t
	}
	e := n.keys[0]
	t.Name = e.name
	settings := d.settings(e.name)
	if settings == nil {
		if d.standsIn(key, e.name) {
			t.Settings = nodriver.Settings{Name: e.name}
		} else if !d.source.Lenient {
			d.bad(e.at, join(key, Printable(e.name)), "has no driver in this program", d.driverRemedy(key, e.name))
		}
		return t
	}
	v := reflect.ValueOf(settings)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		d.bad(e.at, join(key, e.name), fmt.Sprintf("has a driver whose settings are a %T", settings), "they must be a pointer to a struct")
		return t
	}
	if d.decode(e.value, v.Elem(), join(key, e.name), field{}) {
		t.Settings = settings
	}
	return t
}

var schemeName = regexp.MustCompile(`^[a-z][a-z0-9+._-]{0,62}$`)

// inCommand reports whether the drivers include [nodriver.Driver].
func (d *decoder) inCommand() bool {
	return slices.ContainsFunc(d.source.Drivers, func(driver transport.Driver) bool { return driver != nil && isStandIn(driver()) })
}

func isStandIn(s transport.Settings) bool {
	_, is := s.(nodriver.Settings)
	return is
}

// standsIn reports whether a name without a driver counts as a transport of another program.
func (d *decoder) standsIn(key, name string) bool {
	var known []string
	for s := range settingsOf(d.source.Drivers) {
		known = append(known, broker.SettingsOf(s).URLSchemes()...)
	}
	if key == "transport" {
		known = append(known, d.declared...)
	}
	misspelled := slices.ContainsFunc(known, func(right string) bool { return spelling.IsTypo(name, right) })
	// A database's URL is a mistake for the transport sql, or comes from the wrong variable.
	database := slices.Contains([]string{"postgres", "postgresql", "mysql", "mariadb", sqliteScheme}, name)
	return d.inCommand() && schemeName.MatchString(name) && !misspelled && !database
}

// driverPackages has the package below transport for each scheme of this module's drivers.
var driverPackages = map[string]string{
	"kafka": "kafka", "memory": "memory", "nats": "nats", "sql": "sqllog", "sqs": "sqs",
	"rabbitmq": "rabbitmq", "amqp": "rabbitmq", "amqps": "rabbitmq",
	"watermill-kafka": "watermillkafka", "watermill-sql": "watermillsql", "watermill-sqs": "watermillsqs",
}

// driverRemedy returns the remedy for a transport without a driver, with what the key may have meant
// by name.
func (d *decoder) driverRemedy(key, name string) string {
	var known []string
	for s := range settingsOf(d.source.Drivers) {
		known = append(known, s.Scheme())
	}
	if key == "transport" {
		known = append(known, d.declared...)
	}
	remedy := "pass its driver to config.WithDrivers"
	pkg, ours := driverPackages[name]
	if d.inCommand() {
		remedy = "pass its driver to cli.Main, see docs/reference/watermill.md#commands"
	} else if ours {
		remedy = fmt.Sprintf("import %q, and pass %s.Driver to config.WithDrivers", "github.com/seambus/seambus/transport/"+pkg, pkg)
	}
	if len(known) == 0 {
		return remedy
	}
	guess := Nearest(name, known)
	if ours { // "sql" is not a misspelling of "sqs"
		guess = "use one of " + strings.Join(known, ", ")
	}
	if !strings.HasSuffix(guess, "?") {
		guess += "."
	}
	return guess + " Otherwise " + remedy
}

// settingsOf returns new settings of each real driver.
func settingsOf(drivers []transport.Driver) iter.Seq[transport.Settings] {
	return func(yield func(transport.Settings) bool) {
		for _, driver := range drivers {
			if driver == nil {
				continue
			}
			if s := driver(); s != nil && !isStandIn(s) && !yield(s) {
				return
			}
		}
	}
}

// settings returns new settings of the driver with that scheme, or nil.
func (d *decoder) settings(scheme string) transport.Settings {
	for s := range settingsOf(d.source.Drivers) {
		if s.Scheme() == scheme {
			return s
		}
	}
	return nil
}

// unfold converts the URL form into a block.
func (d *decoder) unfold(n *node, key string) {
	text, trusted, err := d.expandStart(n.text, n.at.trusted)
	if err != nil {
		d.wrong(n, key, "", err)
		return
	}
	if !strings.Contains(text, ":") {
		text += "://" // only a name
	}
	p, err := takeApart(text, true)
	if err != nil {
		d.wrong(n, key, "", fmt.Errorf("%w: write scheme://host?key=value", err))
		return
	}
	at := n.at
	at.trusted = trusted
	doubtful := at
	doubtful.doubtfulURL = key
	scheme := at // it comes before the password
	if p.doubt.All() {
		at = doubtful
	}
	if s := d.urlReader(p.scheme); s != nil {
		if slices.ContainsFunc(p.query, func(q pair) bool { return p.doubt.Has(q.name) }) {
			at = doubtful // the driver may rename any parameter
		}
		if p, err = d.ownForm(s, p); err != nil {
			d.wrong(&node{at: at}, key, "", err)
			return
		}
	}
	*n = node{kind: mapping, at: n.at, keys: []entry{{p.scheme, scheme, d.blockOf(text, p, key, at)}}}
}

// blockOf returns the settings in a URL, whose parts are p.
func (d *decoder) blockOf(whole string, p parts, key string, at origin) *node {
	block := &node{kind: mapping, at: at}
	s := d.settings(p.scheme)
	if s == nil {
		if d.standsIn(key, p.scheme) && !at.trusted && isPlain(p.password) { // every driver refuses it
			d.wrong(block, key, "", errPlainSecret)
		}
		for _, q := range p.query { // the size limit follows from these, even without a driver
			if slices.Contains([]string{"max_message_bytes", "message_bytes", "fanout"}, q.name) && !p.doubt.Has(q.name) {
				block.set([]string{q.name}, &node{kind: scalar, text: q.value, at: at})
			}
		}
		return block
	}
	t := base(reflect.TypeOf(s))
	if path, _, ok := find(t, "url"); ok {
		block.set(path, &node{kind: scalar, text: whole, at: at})
		return block
	}
	for _, part := range []struct{ flag, text string }{
		{"host", p.host}, {"user", p.user}, {"password", p.password}, {"path", p.path},
	} {
		path, _, ok := find(t, part.flag)
		switch {
		case part.text == "" || part.flag == "path" && part.text == "/":
		case !ok:
			d.bad(at, key, fmt.Sprintf("has a %s, but %s:// uses none", part.flag, p.scheme), "remove it")
		default:
			block.set(path, &node{kind: scalar, text: part.text, at: at})
		}
	}
	for _, q := range p.query {
		at := at
		if p.doubt.Has(q.name) {
			at.doubtfulURL = key
		}
		if path := strings.Split(q.name, "."); slices.Contains(path, "") {
			d.bad(at, key, "has a parameter without a name", "remove it")
		} else if block.lookup(path) != nil {
			d.bad(at, join(key, Printable(q.name)), "appears twice", "keep one")
		} else {
			block.set(path, &node{kind: scalar, text: q.value, at: at})
		}
	}
	return block
}

// wholeURL reads a URL that a driver parses itself.
func (d *decoder) wholeURL(n *node, v reflect.Value, key string) {
	if !d.is(n, scalar, key, "write a URL") {
		return
	}
	text, err := d.expandURL(n.text, n.at.trusted)
	if err != nil {
		d.wrong(n, key, "", err)
		return
	}
	v.Set(reflect.ValueOf(transport.NewSecret(text)))
}

// urlReader returns new settings of the driver that reads standard URLs with this scheme, or nil.
func (d *decoder) urlReader(scheme string) transport.Settings {
	if d.settings(scheme) != nil { // a driver of that name comes first
		return nil
	}
	for s := range settingsOf(d.source.Drivers) {
		if slices.Contains(broker.SettingsOf(s).URLSchemes(), scheme) {
			return s
		}
	}
	return nil
}

// ownForm converts a broker's standard URL into the URL form of its driver. The driver sees the values of
// the references in the host and the parameters. A parameter that it passes on gets its reference back,
// because it may be a secret.
func (d *decoder) ownForm(s transport.Settings, p parts) (parts, error) {
	host, _, err := d.expand(p.host)
	if err != nil {
		return parts{}, err
	}
	query := make(url.Values)
	written := make(map[string]string)
	for _, q := range p.query {
		value, err := d.peek(q.value)
		if err != nil {
			return parts{}, err
		}
		query.Add(q.name, value)
		written[value] = q.value
	}
	u := &url.URL{Scheme: p.scheme, Host: host, Path: "/" + p.path, RawQuery: query.Encode()}
	if p.user != "" {
		u.User = url.User(p.user)
	}
	keys, err := broker.SettingsOf(s).ReadURL(u)
	if err != nil {
		return parts{}, err
	}
	own := parts{scheme: s.Scheme(), user: p.user, password: p.password}
	for _, name := range slices.Sorted(maps.Keys(keys)) { // a block comes before its keys
		for _, value := range keys[name] {
			own.query = append(own.query, pair{name, cmp.Or(written[value], value)})
		}
	}
	return own, nil
}
