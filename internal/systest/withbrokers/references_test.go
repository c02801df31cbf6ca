package withbrokers_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsql"
	"github.com/seambus/seambus/transport/watermillsqs"
)

func allDrivers() []transport.Driver {
	return append(drivers(), nats.Driver, rabbitmq.Driver, watermillkafka.Driver, watermillsqs.Driver, watermillsql.Driver)
}

// looksLikeYAML would change if it were parsed, unescaped or expanded again.
const looksLikeYAML = `*a: {"b"} #c&d=%2F+${env:NONE}`

// setting is a key with a value that fits its type.
type setting struct {
	path   []string
	value  string
	secret bool
}

// settingsBelow returns settings for all keys of a type.
func settingsBelow(typ reflect.Type, tag reflect.StructTag, path ...string) (all []setting) {
	one := func(values ...string) []setting {
		for _, v := range values {
			all = append(all, setting{path: slices.Clone(path), value: v, secret: typ == reflect.TypeFor[transport.Secret]()})
		}
		return all
	}
	if typ.Kind() == reflect.Pointer {
		if typ = typ.Elem(); typ.Kind() == reflect.Struct {
			one("true", "false", "none")
		}
	}
	switch {
	case typ == reflect.TypeFor[config.Transport]():
		return one("memory", "memory://?partitions=3")
	case typ == reflect.TypeFor[config.Link]():
		return one("postgres://app@db/shop?sslmode=require")
	case typ == reflect.TypeFor[transport.Secret]():
		return one(looksLikeYAML)
	case tag.Get("enum") != "":
		return one(strings.Split(tag.Get("enum"), "|")...)
	case typ == reflect.TypeFor[time.Duration]():
		return one("7s")
	case strings.Contains(tag.Get("config"), ",size"):
		return one("1MiB")
	case typ.Kind() == reflect.Struct:
		for _, f := range reflect.VisibleFields(typ) {
			if name, _, _ := strings.Cut(f.Tag.Get("config"), ","); name != "" {
				all = append(all, settingsBelow(f.Type, f.Tag, append(slices.Clone(path), name)...)...)
			}
		}
		return all
	case typ.Kind() == reflect.Map && strings.Contains(tag.Get("config"), ",slash"):
		return settingsBelow(typ.Elem(), "", append(path, "orders/mail")...)
	case typ.Kind() == reflect.Map:
		return settingsBelow(typ.Elem(), "", append(path, "main")...)
	case typ.Kind() == reflect.Slice:
		return one("a:1, b:2", "a,b", "a/b,c/d")
	case typ.Kind() == reflect.String:
		return one("main", "0755", "null", looksLikeYAML)
	case typ.Kind() == reflect.Bool:
		return one("true", "False")
	default:
		return one("1", "3e+00")
	}
}

// outcome returns the values of a file, or else the keys that have a problem.
func outcome(t *testing.T, file map[string]any, value string) (text string, valid bool) {
	t.Helper()
	written, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	c, err := config.Parse("f", written, config.WithDrivers(allDrivers()...), config.WithEnvironment([]string{"V=" + value}))
	if err != nil {
		for _, p := range err.(*config.Error).Problems {
			text += p.Key + " "
		}
		return text, false
	}
	return fmt.Sprint(values(reflect.ValueOf(c))), true
}

// values returns v without its pointers and without private fields and functions.
func values(v reflect.Value) any {
	all := make(map[string]any)
	switch v.Kind() { //nolint:exhaustive // the others are printed as they are
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		return values(v.Elem())
	case reflect.Map:
		for name, value := range v.Seq2() {
			all[name.String()] = values(value)
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if f.IsExported() && f.Type.Kind() != reflect.Func {
				all[f.Name] = values(value)
			}
		}
	default:
		return fmt.Sprintf("%#v", v)
	}
	return all
}

// fileWith returns a small valid file in which path has the value.
func fileWith(value any, path ...string) map[string]any {
	file := map[string]any{"version": 1, "transport": "memory", "service": "shop", "inbox": map[string]any{},
		"databases": map[string]any{"main": map[string]any{"url": "sqlite://a.db"}}, "outboxes": map[string]any{"main": map[string]any{}}}
	at := file
	for i, name := range path[:len(path)-1] {
		next, ok := at[name].(map[string]any)
		if !ok {
			next = make(map[string]any)
			if hosts := hostKeys[name]; hosts != "" && i == 1 {
				next[hosts] = "h:1"
			}
			at[name] = next
		}
		at = next
	}
	at[path[len(path)-1]] = value
	return file
}

var hostKeys = map[string]string{"kafka": "brokers", "watermill-kafka": "brokers", "nats": "servers", "rabbitmq": "servers"}

// For each key, a reference gives what its value gives if it is written in its place: the same
// configuration, or problems of the same keys.
func TestReferenceWorksInEachKeyInABlockAndInAURL(t *testing.T) {
	t.Parallel()
	all := settingsBelow(reflect.TypeFor[config.Config](), "")
	for _, driver := range allDrivers() {
		s := driver()
		all = append(all, settingsBelow(reflect.TypeOf(s).Elem(), "", "transport", s.Scheme())...)
	}
	var valid int
	for _, s := range all {
		literal := strings.ReplaceAll(s.value, "${", "$${")
		want, ok := outcome(t, fileWith(literal, s.path...), "")
		if s.secret { // it cannot be written out; see TestSecretOfAReferenceNeedsNoEscaping
			want, ok = outcome(t, fileWith("${env:V}", s.path...), "simple")
		}
		if ok {
			valid++
		}
		files := map[string]map[string]any{"block": fileWith("${env:V}", s.path...)}
		if s.path[0] == "transport" && len(s.path) > 2 {
			host, key := "", strings.Join(s.path[2:], ".")
			if hosts := hostKeys[s.path[1]]; hosts == key {
				files["host"] = fileWith(s.path[1]+"://${env:V}", "transport")
			} else if hosts != "" {
				host = "h:1"
			}
			files["URL"] = fileWith(s.path[1]+"://"+host+"?"+url.QueryEscape(key)+"=${env:V}", "transport")
		}
		for form, file := range files {
			if got, _ := outcome(t, file, s.value); got != want {
				t.Errorf("%s=%s in a %s:\n%s", strings.Join(s.path, "."), s.value, form, cmp.Diff(want, got))
			}
		}
	}
	if valid < 300 {
		t.Errorf("only %d of %d settings were valid", valid, len(all))
	}
}

func TestSecretOfAReferenceNeedsNoEscaping(t *testing.T) {
	t.Parallel()
	for _, written := range []any{
		map[string]any{"rabbitmq": map[string]any{"servers": "h:1", "tls": true, "user": "app", "password": "${env:V}"}},
		"rabbitmq://app:${env:V}@h:1?tls",
		"rabbitmq://h:1?tls&user=app&password=${env:V}",
		"amqps://app:${env:V}@h?heartbeat=${env:N}&verify=${env:VERIFY}",
		"amqps://h?user=app&password=${env:V}",
	} {
		text, err := json.Marshal(fileWith(written, "transport"))
		if err != nil {
			t.Fatal(err)
		}
		c, err := config.Parse("f", text, config.WithDrivers(rabbitmq.Driver), config.WithEnvironment([]string{"V=" + looksLikeYAML, "N=10", "VERIFY=verify_peer"}))
		if err != nil {
			t.Errorf("%v: %v", written, err)
		} else if got := c.Transport.Settings.(*rabbitmq.Settings).Password.Reveal(); got != looksLikeYAML {
			t.Errorf("%v: the password is %s", written, got)
		}
	}
}

func TestEmptyBlockOfATransportIsOnAndFalseIsOff(t *testing.T) {
	t.Parallel()
	for value, on := range map[string]bool{"": true, "~": true, "{}": true, "True": true, "false": false, "no": false} {
		c, err := parse(t, fmt.Sprintf("version: 1\ntransport:\n  kafka:\n    brokers: h:1\n    tls: %s\n    create: %[1]s\n    topics: {orders: }", value))
		if err != nil {
			t.Fatal(err)
		}
		if s := c.Transport.Settings.(*kafka.Settings); (s.TLS != nil) != on || s.NoTLS == on || (s.Create != nil) != on || len(s.Topics) > 0 {
			t.Errorf("%q gives %+v", value, s)
		}
	}
}
