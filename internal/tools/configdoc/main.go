// Command configdoc generates the JSON Schema of the configuration file and the list of keys in
// docs/reference/configuration.md, both from the configuration's Go structs. With -check it only
// fails if one of them is out of date.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsql"
	"github.com/seambus/seambus/transport/watermillsqs"
)

const (
	schemaFile = "config/seambus.schema.json"
	docsFile   = "docs/reference/configuration.md"
	begin      = "<!-- keys: begin -->\n"
	end        = "<!-- keys: end -->\n"
)

func main() {
	check := flag.Bool("check", false, "only check: fail if a file is out of date")
	flag.Parse()
	if err := run(*check); err != nil {
		fmt.Fprintln(os.Stderr, "configdoc:", err)
		os.Exit(1)
	}
}

func run(check bool) error {
	text, err := config.Schema(memory.Driver, kafka.Driver, sqs.Driver, sqllog.Driver, nats.Driver, rabbitmq.Driver, watermillkafka.Driver, watermillsqs.Driver, watermillsql.Driver)
	if err != nil {
		return err
	}
	page, err := os.ReadFile(docsFile)
	if err != nil {
		return err
	}
	fresh, err := document(page, text)
	if err != nil {
		return err
	}
	return errors.Join(put(schemaFile, text, check), put(docsFile, fresh, check))
}

func put(name string, text []byte, check bool) error {
	if !check {
		return os.WriteFile(name, text, 0o644) //nolint:gosec // files in the repository are readable for all users
	}
	if have, err := os.ReadFile(name); err != nil || !bytes.Equal(have, text) { //nolint:gosec // the names are constants
		return errors.Join(fmt.Errorf("%s is out of date: run make generate", name), err)
	}
	return nil
}

// part holds the fields of a JSON Schema that appear in the list.
type part struct {
	Description string           `json:"description"`
	Default     any              `json:"default"`
	Properties  map[string]*part `json:"properties"`
	Others      json.RawMessage  `json:"additionalProperties"`
	Items       *part            `json:"items"`
	AnyOf       []*part          `json:"anyOf"`
	Enum        []string         `json:"enum"`
}

// document returns the page with a new list between its markers.
func document(page, schema []byte) ([]byte, error) {
	var root part
	if err := json.Unmarshal(schema, &root); err != nil {
		return nil, err
	}
	before, rest, ok := bytes.Cut(page, []byte(begin))
	_, after, ok2 := bytes.Cut(rest, []byte(end))
	if !ok || !ok2 {
		return nil, fmt.Errorf("%s has no markers for the list of keys", docsFile)
	}
	l := list{first: make(map[string]string), repeats: make(map[[2]string]*entry)}
	if err := l.addAll("", &root); err != nil {
		return nil, err
	}
	var text []byte
	for _, e := range l.entries {
		text = fmt.Appendf(text, "- `%s`: %s\n", strings.Join(e.keys, "`, `"), e.text)
	}
	return slices.Concat(before, []byte(begin), text, []byte(end), after), nil
}

// list is the list of keys. It explains a setting once. The keys of a block that repeat those of an
// earlier block share one entry, which names each of them in full, so that a search finds it.
type list struct {
	entries []*entry
	first   map[string]string    // the first key with each meaning
	repeats map[[2]string]*entry // by the block and the earlier block
}

type entry struct {
	keys []string
	text string
}

func (l *list) addAll(prefix string, p *part) error {
	for _, name := range slices.Sorted(maps.Keys(p.Properties)) {
		if err := l.add(prefix+name, p.Properties[name]); err != nil {
			return err
		}
	}
	return nil
}

func (l *list) add(key string, p *part) error {
	if text := meaning(p); text != "" {
		l.explain(key, text)
	}
	if err := l.addAll(key+".", p); err != nil {
		return err
	}
	for _, choice := range p.AnyOf {
		if err := l.addAll(key+".", choice); err != nil {
			return err
		}
	}
	if len(p.Others) > 0 && p.Others[0] == '{' {
		var each part
		if err := json.Unmarshal(p.Others, &each); err != nil {
			return err
		}
		return l.addAll(key+".*.", &each)
	}
	return nil
}

func (l *list) explain(key, text string) {
	if l.first[text] == "" {
		l.first[text] = key
	}
	pair, ok := blocks(key, l.first[text])
	if !ok {
		l.entries = append(l.entries, &entry{keys: []string{key}, text: text})
		return
	}
	if l.repeats[pair] == nil {
		l.repeats[pair] = &entry{text: "As under `" + pair[1] + "`."}
		l.entries = append(l.entries, l.repeats[pair])
	}
	l.repeats[pair].keys = append(l.repeats[pair].keys, key)
}

// blocks returns two keys without the names at their ends that they have in common. It reports
// false if they are the same key, or end differently.
func blocks(key, other string) (pair [2]string, ok bool) {
	a, b := strings.Split(key, "."), strings.Split(other, ".")
	for key != other && len(a) > 1 && len(b) > 1 && a[len(a)-1] == b[len(b)-1] {
		a, b, ok = a[:len(a)-1], b[:len(b)-1], true
	}
	return [2]string{strings.Join(a, "."), strings.Join(b, ".")}, ok
}

// meaning returns the description of a key with its values and its default, as Markdown.
func meaning(p *part) string {
	text := p.Description
	if i := slices.IndexFunc(p.AnyOf, func(choice *part) bool { return len(choice.Enum) > 0 }); i >= 0 {
		values := p.AnyOf[i].Enum
		if len(values) == 1 {
			text += " The only value is " + values[0] + "."
		} else {
			text += " One of " + strings.Join(values, ", ") + "."
		}
	}
	if p.Default != nil {
		text += fmt.Sprintf(" Default: %v.", p.Default)
	}
	return strings.ReplaceAll(text, "<", "&lt;")
}
