package file

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/safetext/spelling"
)

// unknown reports a variable that sets no key. If its name looks like a misspelt key, this is an
// error. Otherwise the variable may belong to the program, so this is only a warning.
func (d *decoder) unknown(rest string, root *node) {
	remedy := "use the name of a setting, for example SEAMBUS_OUTBOXES_DEFAULT_RETENTION"
	if name := closest(rest, d.keys(d.typ, root, false, false)); name != "" {
		remedy = "did you mean " + envPrefix + name + "?"
	}
	p := Problem{Where: envPrefix + rest, Text: "is not a known setting", Remedy: remedy}
	if d.meant(rest) {
		d.report(p)
	} else if !d.source.Lenient || !ofTransport(rest) {
		d.Warnings = append(d.Warnings, p)
	}
}

// ofTransport reports whether a variable is below a key that has transports.
func ofTransport(rest string) bool {
	return strings.HasPrefix(rest, "TRANSPORT_") || strings.HasPrefix(rest, "TRANSPORTS_")
}

// foreign matches variables with our prefix that set no key: those of the command, of tests and of
// scripts/services, and those that Kubernetes sets for a Service whose name begins with seambus.
var foreign = regexp.MustCompile(`^(.*DSN|TEST_.*|BENCH_.*|UPDATE_CONTRACTS|SERVICES_DIR|PROGRAMS_DIR|CHROMIUM|REDIS|ASYNCAPI_SCHEMA|POSTGRES_URL|MYSQL_URL|KAFKA_BROKERS|NATS_SERVERS|SQS_ENDPOINT` +
	`|RABBITMQ_(SERVERS|USER|PASSWORD|MANAGEMENT)` +
	`|(.*_)?SERVICE_HOST|(.*_)?SERVICE_PORT(_.*)?|(.*_)?PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

// belongsElsewhere reports whether a variable that sets no key has another purpose. references is
// the text in which ${env:NAME} may refer to it.
func belongsElsewhere(rest, value, references string) bool {
	kubernetes := (rest == "PORT" || strings.HasSuffix(rest, "_PORT")) && strings.Contains(value, "://")
	return kubernetes || foreign.MatchString(rest) || strings.Contains(references, "${env:"+envPrefix+rest+"}")
}

// meant reports whether a variable was clearly meant to set a key of the configuration: it begins
// like one, perhaps with up to two wrong letters.
func (d *decoder) meant(rest string) bool {
	if d.source.Lenient && ofTransport(rest) {
		return false
	}
	for _, f := range fields(d.typ) {
		key, head, t := variable(f.name), rest, base(f.typ)
		if block(t) || t.Kind() == reflect.Map || isTransport(t) {
			if strings.HasPrefix(rest, key+"_") {
				return true
			}
			head, _, _ = strings.Cut(rest, "_")
		}
		if n := spelling.Edits(head, key); n == 1 || n == 2 {
			return true
		}
	}
	return false
}

// closest returns the variable that was probably meant by rest, or "". It compares them word by word.
// A word that is missing in rest counts as one wrong letter, because users leave out the first parts
// of a key.
func closest(rest string, keys [][]string) string {
	best, least := "", max(2, len(rest)/3)+1
	for i, key := range keys {
		if len(key) > 1 && i+1 < len(keys) && len(keys[i+1]) > len(key) {
			continue // a block; its keys follow
		}
		v := variable(key...)
		n := spelling.Distance(strings.Split(rest, "_"), strings.Split(v, "_"), func(word string) int { return len(word) }, spelling.Edits)
		if n < least {
			best, least = v, n
		}
	}
	return best
}

// withoutSlips reports and removes each variable that would add a database, outbox or subscription
// with a misspelt name. If the program or another key uses the name, it is not a mistake.
func (d *decoder) withoutSlips(all []override, root *node, flags []string) []override {
	used := maps.Clone(d.source.Named)
	root.values(used)
	for _, o := range all {
		o.value.values(used)
	}
	for _, text := range flags {
		_, value, _ := strings.Cut(text, "=")
		used[value] = true
	}
	return slices.DeleteFunc(all, func(o override) bool {
		if len(o.path) < 3 || !slices.Contains([]string{"databases", "outboxes", "subscriptions"}, o.path[0]) || used[o.path[1]] {
			return false
		}
		names := root.child(o.path[0])
		if names == nil || names.child(o.path[1]) != nil {
			return false
		}
		i := slices.IndexFunc(names.keys, func(e entry) bool { return Slip(o.path[1], e.name) })
		if i < 0 {
			return false
		}
		meant := slices.Clone(o.path)
		meant[1] = names.keys[i].name
		d.report(Problem{
			Where: o.value.at.where, Text: fmt.Sprintf("refers to %q, which is not in the file", o.path[1]),
			Remedy: "did you mean " + envPrefix + variable(meant...) + "?",
		})
		return true
	})
}

// Slip reports whether a name is probably another one with a typing mistake: one letter is missing,
// added or wrong, or two are swapped. Names that differ in a digit, or in their first or last
// letter, are different names, as db1 and db2.
func Slip(a, b string) bool {
	start := 0
	for start < min(len(a), len(b)) && a[start] == b[start] {
		start++
	}
	a, b = a[start:], b[start:]
	end := 0
	for end < min(len(a), len(b)) && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	a, b = a[:len(a)-end], b[:len(b)-end]
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	letters := strings.Trim(a+b, "abcdefghijklmnopqrstuvwxyz") == ""
	return start > 0 && end > 0 && letters && (swapped || len(a) <= 1 && len(b) <= 1 && a != b)
}

// values adds all single values of n to used.
func (n *node) values(used map[string]bool) {
	if n == nil {
		return
	}
	if n.kind == scalar {
		used[n.text] = true
	}
	for _, item := range n.items {
		item.values(used)
	}
	for _, e := range n.keys {
		e.value.values(used)
	}
}
