package publish

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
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
	// NoKey confirms that the events have no partition key, and so no ordering.
	NoKey bool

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
		return fmt.Errorf("--schema-version is %.80q, but the contract specifies %q: omit the flag", f.SchemaVersion, t.SchemaVersion)
	}
	f.SchemaVersion = t.SchemaVersion
	computed := strings.HasPrefix(t.Key, "(computed:") || strings.HasPrefix(t.Key, "(unknown:")
	switch {
	case f.NoKey && t.Key != "":
		return fmt.Errorf("the contract specifies a partition key for type %q: remove --no-key", f.Type)
	case !computed:
		f.Key, f.contractKey = cmp.Or(f.Key, t.Key), &t.Key
	case f.Key == "":
		return fmt.Errorf("the partition key of type %q is computed in code, so the contract cannot supply it: add --key", f.Type)
	}
	return nil
}

// CheckKey requires a decision about the partition key. An event without its key would be handled
// out of order, even while a dead letter blocks that key. Call it after [Form.Follow].
func (f *Form) CheckKey() error {
	switch {
	case f.NoKey && f.Key != "":
		return errors.New("--key and --no-key cannot be combined")
	case !f.NoKey && f.Key == "" && f.contractKey == nil:
		return errors.New("the events need a partition key to preserve their ordering: add --key, for example --key '{orderId}', " +
			"or a --contract that specifies it; if this event type has no key, add --no-key")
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
			return e, fmt.Errorf("the event violates the contract: %w", err)
		}
	}
	fields := &fields{payload: e.payload}
	e.key, e.id = fields.fill("key", f.Key), fields.fill("ID", f.ID)
	version := fields.fill("version", cmp.Or(f.Version, "0"))
	wantKey := e.key
	if f.contractKey != nil {
		wantKey = fields.fill("key", *f.contractKey)
	}
	switch {
	case fields.err != nil:
		return e, fields.err
	case e.key != wantKey:
		return e, fmt.Errorf("the key is %.80q, but the contract specifies %.80q: omit --key", e.key, wantKey)
	}
	if e.version, err = strconv.ParseUint(version, 10, 64); err != nil {
		return e, fmt.Errorf("the version is %.40q, want a non-negative integer", version)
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
		f.err = cmp.Or(f.err, fmt.Errorf("the %s %.80q has an unmatched brace: write a field as {name}", what, pattern))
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
		f.err = cmp.Or(f.err, fmt.Errorf("the %s requires a non-empty string or an integer in field %q: correct the payload or the field name", what, path))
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
