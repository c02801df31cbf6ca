// Command configdoc generates the JSON Schema of the configuration file and the tables of keys in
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
	text, err := config.Schema(memory.Driver, kafka.Driver, sqs.Driver, sqllog.Driver, nats.Driver, watermillkafka.Driver, watermillsqs.Driver, watermillsql.Driver)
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

// part holds the fields of a JSON Schema that appear in the tables.
type part struct {
	Description string           `json:"description"`
	Default     any              `json:"default"`
	Properties  map[string]*part `json:"properties"`
	Others      json.RawMessage  `json:"additionalProperties"`
	Items       *part            `json:"items"`
	AnyOf       []*part          `json:"anyOf"`
	Enum        []string         `json:"enum"`
}

// document returns the page with new tables between its markers.
func document(page, schema []byte) ([]byte, error) {
	var root part
	if err := json.Unmarshal(schema, &root); err != nil {
		return nil, err
	}
	before, rest, ok := bytes.Cut(page, []byte(begin))
	_, after, ok2 := bytes.Cut(rest, []byte(end))
	if !ok || !ok2 {
		return nil, fmt.Errorf("%s has no markers for the tables of keys", docsFile)
	}
	t := table{first: make(map[string]string)}
	t.text.WriteString("| key | meaning |\n|---|---|\n")
	if err := t.rows("", &root); err != nil {
		return nil, err
	}
	return slices.Concat(before, []byte(begin), t.text.Bytes(), []byte(end), after), nil
}

// table is the table of keys. It explains a setting once; later keys for the same setting refer to
// the first one.
type table struct {
	text  bytes.Buffer
	first map[string]string // the first key with each meaning
}

// shortMeaning is the length up to which a meaning is repeated, because a reference is no shorter.
const shortMeaning = 40

func (t *table) rows(prefix string, p *part) error {
	for _, name := range slices.Sorted(maps.Keys(p.Properties)) {
		if err := t.row(prefix+name, p.Properties[name]); err != nil {
			return err
		}
	}
	return nil
}

func (t *table) row(key string, p *part) error {
	text := meaning(p)
	if first, repeated := t.first[text]; repeated && len(text) > shortMeaning {
		text = "See `" + first + "`."
	} else {
		t.first[text] = key
	}
	if text != "" {
		fmt.Fprintf(&t.text, "| `%s` | %s |\n", key, text)
	}
	if err := t.rows(key+".", p); err != nil {
		return err
	}
	for _, choice := range p.AnyOf {
		if err := t.rows(key+".", choice); err != nil {
			return err
		}
	}
	if len(p.Others) > 0 && p.Others[0] == '{' {
		var each part
		if err := json.Unmarshal(p.Others, &each); err != nil {
			return err
		}
		return t.rows(key+".*.", &each)
	}
	return nil
}

// meaning returns the description of a key with its values and its default, as the text of a cell.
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
	return strings.NewReplacer("|", "\\|", "<", "&lt;").Replace(text)
}
