package publish

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/ops/contract"
)

// Form says what the methods of a Go type would return for a payload. Key, ID and Version are patterns
// like the key in a contract: text with the names of fields in braces, such as "customer-{customer.id}".
type Form struct {
	Topic, Type      string
	Key, ID, Version string
	SchemaVersion    string

	contractKey *string // nil if no contract tells the key
	validate    func(payload []byte) error
}

// Follow makes f check each event against a contract. The contract also gives the key and the schema version.
func (f *Form) Follow(c *contract.Contract) (err error) {
	if f.validate, err = c.Validator(f.Type); err != nil {
		return err
	}
	t := c.Types[f.Type]
	if f.SchemaVersion != "" && f.SchemaVersion != t.SchemaVersion {
		return fmt.Errorf("--schema-version is %.80q, but the contract has %q: leave the flag out", f.SchemaVersion, t.SchemaVersion)
	}
	f.SchemaVersion = t.SchemaVersion
	computed := strings.HasPrefix(t.Key, "(computed:") || strings.HasPrefix(t.Key, "(unknown:")
	if !computed {
		f.Key, f.contractKey = cmp.Or(f.Key, t.Key), &t.Key
	} else if f.Key == "" {
		return fmt.Errorf("the program computes the key of type %q, so the contract does not have it: add --key", f.Type)
	}
	return nil
}

// event returns the event of one JSON value.
func (f *Form) event(value []byte) (e raw, err error) {
	e.form = f
	if e.payload, err = payloadOf(value); err != nil {
		return e, err
	}
	if f.validate != nil {
		if err := f.validate(e.payload); err != nil {
			return e, fmt.Errorf("the event breaks the contract: %w", err)
		}
	}
	fields := &fields{payload: e.payload}
	e.key, e.id = fields.fill("key", f.Key), fields.fill("id", f.ID)
	version := fields.fill("version", cmp.Or(f.Version, "0"))
	wantKey := e.key
	if f.contractKey != nil {
		wantKey = fields.fill("key", *f.contractKey)
	}
	switch {
	case fields.err != nil:
		return e, fields.err
	case e.key != wantKey:
		return e, fmt.Errorf("the key is %.80q, but the contract gives %.80q: leave out --key", e.key, wantKey)
	}
	if e.version, err = strconv.ParseUint(version, 10, 64); err != nil {
		return e, fmt.Errorf("the version is %.40q, want a whole number that is not negative", version)
	}
	return e, nil
}

// fields fills patterns from one payload, and keeps the first error.
type fields struct {
	payload []byte
	decoded any // nil until a pattern needs it
	err     error
}

var placeholder = regexp.MustCompile(`\{[^{}]+\}`)

func (f *fields) fill(what, pattern string) string {
	if strings.ContainsAny(placeholder.ReplaceAllString(pattern, ""), "{}") {
		f.err = cmp.Or(f.err, fmt.Errorf("the %s %.80q has a brace without its partner: write a field as {name}", what, pattern))
	}
	return placeholder.ReplaceAllStringFunc(pattern, func(name string) string {
		path := name[1 : len(name)-1]
		switch value := f.find(path).(type) {
		case string:
			if value != "" { // an empty id would be a random one
				return value
			}
		case json.Number:
			if !strings.ContainsAny(value.String(), ".eE") { // 41.0 would be another key than 41
				return value.String()
			}
		}
		f.err = cmp.Or(f.err, fmt.Errorf("the %s needs a text or a number of only digits in the field %q: correct the field, or its name", what, path))
		return ""
	})
}

// find returns the value at a path such as "items[0].sku", or nil.
func (f *fields) find(path string) any {
	if f.decoded == nil {
		dec := json.NewDecoder(bytes.NewReader(f.payload))
		dec.UseNumber()
		_ = dec.Decode(&f.decoded) // the payload is valid
	}
	value := f.decoded
	for step := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' || r == '[' || r == ']' }) {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		value = object[step]
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(list) {
			value = list[i]
		}
	}
	return value
}
