package contract

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"
)

// First says whether one side of a topic must be deployed before the other.
type First string

// Values of [Change].First.
const (
	// AnyOrder means that producers and consumers can be deployed in any order.
	AnyOrder First = ""
	// ConsumersFirst means that consumers must be deployed before producers send the changed
	// events.
	ConsumersFirst First = "consumers"
	// NeverSafe means that the change breaks deployed programs or events in transit, in whatever
	// order the programs are deployed.
	NeverSafe First = "never"
)

// Change is one difference between two contracts of a topic, and its consequences.
type Change struct {
	Topic string `json:"topic"`
	// Type is the wire name of the event. Field is the path of the field in its payload. Either may
	// be empty.
	Type  string `json:"type,omitempty"`
	Field string `json:"field,omitempty"`
	// Text says what changed, Reason says what the change affects, and Remedy says what to do.
	Text   string `json:"text"`
	Reason string `json:"reason,omitempty"`
	Remedy string `json:"remedy,omitempty"`
	First  First  `json:"first,omitempty"`
}

// Breaks reports whether the change is unsafe in every order of deployment.
func (c Change) Breaks() bool { return c.First == NeverSafe }

// String returns the change in one line.
func (c Change) String() string {
	at := c.Topic
	if c.Type != "" {
		at += " " + c.Type
	}
	if c.Field != "" {
		at += " " + c.Field
	}
	text := at + ": " + c.Text
	if c.Reason != "" {
		text += ": " + c.Reason
	}
	if c.Remedy != "" {
		text += ". " + c.Remedy
	}
	return text
}

// Compare returns the changes from before to after, in a stable order. Both must be contracts of
// the same topic. Compare ignores descriptions.
func Compare(before, after *Contract) []Change {
	c := &comparison{change: Change{Topic: before.Topic}}
	before, after = c.sameFormat(before, after)
	for _, wire := range slices.Sorted(maps.Keys(before.Types)) {
		c.change.Type, c.change.Field = wire, ""
		if now, ok := after.Types[wire]; ok {
			c.types(before.Types[wire], now)
			continue
		}
		c.add(NeverSafe, "type removed", "events of this type that are in transit become dead letters, and its consumers receive no more events",
			"Keep the type until no event of it is left and no consumer handles it")
	}
	for _, wire := range slices.Sorted(maps.Keys(after.Types)) {
		if _, ok := before.Types[wire]; !ok {
			c.change.Type, c.change.Field = wire, ""
			c.add(ConsumersFirst, "type added", "consumers that do not know the type dead-letter its events, unless they ignore unknown types", "")
		}
	}
	return c.changes
}

type comparison struct {
	change  Change // topic, type and field that are being compared
	changes []Change
}

func (c *comparison) add(first First, text, reason, remedy string) {
	change := c.change
	change.First, change.Text, change.Reason, change.Remedy = first, text, reason, remedy
	c.changes = append(c.changes, change)
}

func (c *comparison) types(before, after Type) {
	if before.Key != after.Key {
		c.add(NeverSafe, fmt.Sprintf("key changed from %s to %s", keyText(before.Key), keyText(after.Key)),
			"events recorded before and after the change have different keys and may be handled out of order",
			"Keep PartitionKey as it was, or start a new topic. If it still returns the same keys, write the new text to the contract file")
	}
	if before.ContentType != after.ContentType {
		c.add(ConsumersFirst, fmt.Sprintf("content type changed from %s to %s", mediaType(before), mediaType(after)), "consumers need a codec for it", "")
	}
	for _, version := range slices.Sorted(maps.Keys(before.Upgrades)) {
		switch {
		case version == after.SchemaVersion:
			c.payloads(before.Upgrades[version], after)
		case after.Upgrades[version] == nil:
			c.change.Field = ""
			c.add(NeverSafe, "upgrade of "+versionText(version)+" removed", "events of this version that are in transit cannot be decoded any more",
				"Keep the upgrade until no such event is left")
		default:
			c.oldType(version, before.Upgrades[version], after.Upgrades[version])
		}
	}
	if before.SchemaVersion == after.SchemaVersion {
		c.payloads(before.Schema, after)
		return
	}
	c.versions(before, after)
}

// versions compares the current type with one of another schema version.
func (c *comparison) versions(before, after Type) {
	version := before.SchemaVersion
	switch {
	case after.Upgrades[version] != nil:
		c.oldType(version, before.Schema, after.Upgrades[version])
	case len(after.Upgrades) > 0:
		c.change.Field = ""
		c.add(NeverSafe, "no upgrade of "+versionText(version), "a type with upgrades rejects events of other versions, so those in transit become dead letters",
			"Add an upgrade from this version with Topic.WithUpgrades")
	default: // consumers ignore the version
		known := len(c.changes)
		c.payloads(before.Schema, after)
		for i := range c.changes[known:] {
			if change := &c.changes[known+i]; change.Breaks() {
				change.Remedy = "Upgrade " + versionText(version) + " with Topic.WithUpgrades"
			}
		}
	}
	c.change.Field = ""
	c.add(ConsumersFirst, fmt.Sprintf("schema version changed from %q to %q", version, after.SchemaVersion),
		"deployed consumers with upgrades reject the new version, and the others decode it into their current type", "")
}

func mediaType(t Type) string { return cmp.Or(t.ContentType, "application/json") }

func versionText(version string) string {
	if version == "" {
		return "events without a schema version"
	}
	return fmt.Sprintf("events of schema version %q", version)
}

// payloads compares the schema of events in transit with the current type. A contract without a
// schema says nothing about payloads that are not JSON.
func (c *comparison) payloads(before *jsonschema.Schema, after Type) {
	if before != nil && after.Schema != nil {
		c.schemas(before, after.Schema, "")
	}
}

// oldType compares the schema in which events of an old version were sent with the type from which
// new consumers upgrade them. That type must never change.
func (c *comparison) oldType(version string, before, after *jsonschema.Schema) {
	if before == nil {
		return
	}
	old := comparison{change: c.change}
	old.schemas(before, after, "")
	for _, change := range old.changes {
		if change.Breaks() {
			change.Text += ", in the old type for " + versionText(version)
			change.Reason, change.Remedy = "it does not describe the events of this version any more", "Restore the old type"
			c.changes = append(c.changes, change)
		}
	}
}

func keyText(key string) string {
	if key == "" {
		return "no key"
	}
	return fmt.Sprintf("%q", key)
}

// schemas compares the two schemas of the value at path.
func (c *comparison) schemas(before, after *jsonschema.Schema, path string) {
	c.change.Field = path
	if before == nil || after == nil {
		if (before == nil) != (after == nil) {
			c.add(NeverSafe, "schema of the values "+map[bool]string{true: "added", false: "removed"}[before == nil], "the values may have another type now", "Keep the type of the field")
		}
		return
	}
	if !c.kinds(before, after) {
		return
	}
	c.enums(withoutNull(before.Enum), withoutNull(after.Enum))
	c.ranges(before, after)
	c.texts(before, after, path)
	c.lengths(before.MaxItems, after.MaxItems)
	c.others(before, after)
	c.properties(before, after, path)
	c.schemas(before.Items, after.Items, path+"[]")
	if before.AdditionalProperties != nil && after.AdditionalProperties != nil {
		c.schemas(keys(before), keys(after), path+"{key}")
		c.schemas(before.AdditionalProperties, after.AdditionalProperties, path+"{}")
	}
}

// keys returns the schema of the keys of a map. By default they can be any text.
func keys(s *jsonschema.Schema) *jsonschema.Schema {
	return cmp.Or(s.PropertyNames, &jsonschema.Schema{Type: "string"})
}

// kinds compares the JSON types of a value. It returns false if they differ, because comparing the
// rest would make no sense then.
func (c *comparison) kinds(before, after *jsonschema.Schema) bool {
	was, is := kindsOf(before), kindsOf(after)
	wasNull, isNull := slices.Contains(was, "null"), slices.Contains(is, "null")
	isNullKind := func(kind string) bool { return kind == "null" }
	was, is = slices.DeleteFunc(was, isNullKind), slices.DeleteFunc(is, isNullKind)
	switch {
	case slices.Equal(was, is):
	case text(was) == "integer" && text(is) == "number" && exact(before, after):
		c.add(ConsumersFirst, "type changed from integer to number", "consumers must accept fractions", "")
	default:
		c.add(NeverSafe, fmt.Sprintf("type changed from %s to %s", text(was), text(is)),
			"deployed consumers may fail to decode the new events, and new consumers may fail to decode events in transit",
			"Add a field with another name, or give the event a new schema version with an upgrade")
		return false
	}
	switch {
	case wasNull && !isNull:
		c.add(NeverSafe, "null is not allowed any more", "events in transit may contain null", "Keep the field nullable")
	case isNull && !wasNull && len(was) > 0:
		c.add(ConsumersFirst, "null is allowed", "consumers must accept null", "")
	}
	return slices.Equal(was, is)
}

// kindsOf returns the JSON types that s allows. It distinguishes maps from structs, and payloads
// that are not JSON. For an enum, it returns the types of the values.
func kindsOf(s *jsonschema.Schema) []string {
	kinds := slices.Clone(s.Types)
	if s.Type != "" {
		kinds = append(kinds, s.Type)
	}
	if i := slices.Index(kinds, "object"); i >= 0 && s.AdditionalProperties != nil {
		kinds[i] = "map"
	}
	if len(kinds) == 0 && s.ContentMediaType != "" {
		kinds = append(kinds, strings.TrimSpace(s.ContentMediaType+" "+s.Format))
	}
	for _, v := range s.Enum {
		kinds = append(kinds, kindOf(v))
	}
	for _, either := range s.AnyOf {
		kinds = append(kinds, kindsOf(either)...)
	}
	if s.Ref != "" {
		kinds = append(kinds, "the type at "+s.Ref)
	}
	if slices.Contains(kinds, "number") { // it includes integers
		kinds = slices.DeleteFunc(kinds, func(kind string) bool { return kind == "integer" })
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

func kindOf(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		return "string"
	case bool:
		return "boolean"
	case float64:
		if v == math.Trunc(v) {
			return "integer"
		}
		return "number"
	}
	return "object"
}

func text(kinds []string) string {
	if len(kinds) == 0 {
		return "any JSON"
	}
	return strings.Join(kinds, " or ")
}

// exact reports whether after can hold every integer that before allows. A floating-point type
// cannot hold all large integers exactly.
func exact(before, after *jsonschema.Schema) bool {
	if after.Format == unbounded {
		return true
	}
	limit := float64(1 << 53)
	if after.Maximum != nil { // float32
		limit = 1 << 24
	}
	low, high := bounds(before)
	return after.Enum == nil && -limit <= low && high <= limit
}

func withoutNull(enum []any) []any {
	return slices.DeleteFunc(slices.Clone(enum), func(v any) bool { return v == nil })
}

func (c *comparison) enums(before, after []any) {
	missing := func(from, in []any) (names []string) {
		known := make(map[string]bool, len(in))
		for _, v := range in {
			known[jsonText(v)] = true
		}
		for _, v := range from {
			if !known[jsonText(v)] {
				names = append(names, fmt.Sprint(v))
			}
		}
		return names
	}
	removed, added := missing(before, after), missing(after, before)
	switch {
	case before == nil && after != nil:
		c.add(NeverSafe, "only certain values are allowed now", "events in transit may have other values", "Allow every value that was allowed before")
	case before != nil && after == nil:
		c.add(ConsumersFirst, "every value is allowed now", "consumers must accept unknown values", "")
	default:
		if len(removed) > 0 {
			c.add(NeverSafe, "values removed: "+strings.Join(removed, ", "), "events in transit may have them", "Keep the values until no event with them is left")
		}
		if len(added) > 0 {
			c.add(ConsumersFirst, "values added: "+strings.Join(added, ", "), "consumers must accept them", "")
		}
	}
}

func jsonText(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(data)
}

// ranges compares the smallest and largest numbers of two Go types. Enums are compared by their
// values instead.
func (c *comparison) ranges(before, after *jsonschema.Schema) {
	if after.Enum != nil {
		return
	}
	wasLow, wasHigh := bounds(before)
	low, high := bounds(after)
	switch {
	case low > wasLow || high < wasHigh:
		c.add(NeverSafe, "range of numbers narrowed", "events in transit may have numbers that the new type cannot hold", "Keep the wider type")
	case before.Enum == nil && (low < wasLow || high > wasHigh):
		c.add(ConsumersFirst, "range of numbers widened", "consumers need a type that can hold the new values", "")
	}
}

// bounds returns the smallest and the largest number that s allows. They are those of float64 if s
// does not describe numbers.
func bounds(s *jsonschema.Schema) (low, high float64) {
	if s.Format == unbounded {
		return math.Inf(-1), math.Inf(1)
	}
	low, high = -math.MaxFloat64, math.MaxFloat64
	if slices.Contains(kindsOf(s), "integer") {
		low, high = math.MinInt64, math.MaxInt64
		if s.Minimum != nil && *s.Minimum == 0 {
			high = math.MaxUint64
		}
	}
	if s.Minimum != nil {
		low = *s.Minimum
	}
	if s.Maximum != nil {
		high = *s.Maximum
	}
	var numbers []float64
	for _, v := range s.Enum {
		if n, ok := v.(float64); ok {
			numbers = append(numbers, n)
		}
	}
	if len(numbers) > 0 {
		low, high = slices.Min(numbers), slices.Max(numbers)
	}
	return low, high
}

// texts compares the formats of strings.
func (c *comparison) texts(before, after *jsonschema.Schema, path string) {
	if before.ContentSchema != nil && after.ContentSchema != nil {
		c.schemas(before.ContentSchema, after.ContentSchema, path)
		c.change.Field = path
		return
	}
	was, is := formatOf(before), formatOf(after)
	switch {
	case was == is:
	case is == "" && (was == "base64" || was == "string"):
		c.add(NeverSafe, "the text is not encoded any more", "new consumers receive the text of events in transit in base64 or with quotation marks",
			"Keep the type, or give the event a new schema version with an upgrade")
	case was == "":
		c.add(NeverSafe, fmt.Sprintf("only text of the format %s is allowed now", is), "new consumers cannot decode events in transit that have other text",
			"Keep the type, or give the event a new schema version with an upgrade")
	case is == "":
		c.add(ConsumersFirst, "any text is allowed now, not only the format "+was, "consumers must accept it", "")
	default:
		c.add(NeverSafe, fmt.Sprintf("format changed from %s to %s", was, is),
			"deployed consumers may fail to decode the new events, and new consumers may fail to decode events in transit",
			"Keep the format. If only the name of the Go type changed, write the new format to the contract file")
	}
}

func formatOf(s *jsonschema.Schema) string {
	if s.ContentSchema != nil {
		return text(kindsOf(s.ContentSchema))
	}
	if s.Format == unbounded { // see ranges
		return ""
	}
	return cmp.Or(s.Format, s.ContentEncoding)
}

// lengths compares the lengths of Go arrays. Slices have none.
func (c *comparison) lengths(before, after *int) {
	switch {
	case reflect.DeepEqual(before, after):
	case after == nil:
		c.add(ConsumersFirst, "any number of elements is allowed now", "consumers must accept it", "")
	default:
		c.add(NeverSafe, fmt.Sprintf("the list must have %d elements now", *after), "events in transit may have more or fewer", "Keep the type of the list")
	}
}

func (c *comparison) properties(before, after *jsonschema.Schema, path string) {
	at := func(name string) string { return strings.TrimPrefix(fmt.Sprintf("%.300s.%.300s", path, name), ".") } // each change has a copy
	wasRequired, isRequired := setOf(before.Required), setOf(after.Required)
	var removed, added []string
	for _, name := range slices.Sorted(maps.Keys(before.Properties)) {
		if after.Properties[name] == nil {
			removed = append(removed, name)
			continue
		}
		was, is, now := wasRequired[name], isRequired[name], after.Properties[name]
		if old := before.Properties[name]; !is && old != nil && !refusesNull(now) && slices.Contains(kindsOf(old), "null") {
			now = withNull(now) // encoding/json reads null like an absent field
		}
		c.schemas(before.Properties[name], now, at(name))
		c.change.Field = at(name)
		switch {
		case is && !was:
			c.add(NeverSafe, "optional field made required", "events in transit may lack it", "Keep omitempty (or omitzero) in its tag")
		case was && !is:
			c.add(ConsumersFirst, "required field made optional", "consumers must accept events that lack it", "")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after.Properties)) {
		if before.Properties[name] == nil {
			added = append(added, name)
		}
	}
	for _, name := range removed {
		c.change.Field = at(name)
		c.remove(name, before, after, added)
	}
	for _, name := range added {
		c.change.Field = at(name)
		if isRequired[name] {
			c.add(NeverSafe, "required field added", "events in transit lack it", "Add omitempty (or omitzero) to its tag, so that it is optional")
			continue
		}
		c.add(AnyOrder, "optional field added", "", "")
	}
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// withNull returns a copy of s for which [kindsOf] includes null.
func withNull(s *jsonschema.Schema) *jsonschema.Schema {
	copied := *s
	copied.AnyOf = append(slices.Clone(s.AnyOf), &jsonschema.Schema{Type: "null"})
	return &copied
}

// maxRenamed limits the added fields that each removed one is compared with.
const maxRenamed = 10

// remove reports a removed field. If an added field has the same schema, the report says that the
// field may have been renamed.
func (c *comparison) remove(name string, before, after *jsonschema.Schema, added []string) {
	const reason = "deployed consumers still read it"
	for _, other := range added[:min(len(added), maxRenamed)] {
		if reflect.DeepEqual(before.Properties[name], after.Properties[other]) {
			c.add(NeverSafe, fmt.Sprintf("field removed, perhaps renamed to %.80q", other), reason,
				"Send both fields until no consumer reads the old one")
			return
		}
	}
	c.add(NeverSafe, "field removed", reason, "Keep it until no consumer reads it, then delete it from the contract file in the same commit")
}

// others reports changes of the keywords that the other methods neither compare nor ignore. Only a
// file that was not written from Go types can have them.
func (c *comparison) others(before, after *jsonschema.Schema) {
	was, is := keywords(before), keywords(after)
	var changed []string
	if !slices.EqualFunc(withParts(before.AnyOf), withParts(after.AnyOf), func(a, b *jsonschema.Schema) bool { return reflect.DeepEqual(a, b) }) {
		changed = append(changed, "anyOf")
	}
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if !reflect.DeepEqual(was[name], is[name]) {
			changed = append(changed, name)
		}
		delete(is, name)
	}
	if changed = append(changed, slices.Sorted(maps.Keys(is))...); len(changed) > 0 {
		c.add(NeverSafe, strings.Join(changed, ", ")+" changed", "these keywords of the schema are not compared",
			"Check whether all events in transit match the new schema. If they do, write it to the contract file")
	}
}

// withParts returns the alternatives that contain schemas. [kindsOf] sees only their JSON type.
func withParts(alternatives []*jsonschema.Schema) []*jsonschema.Schema {
	return slices.DeleteFunc(slices.Clone(alternatives), func(s *jsonschema.Schema) bool { return len(children(s)) == 0 })
}

func keywords(s *jsonschema.Schema) map[string]any {
	all := make(map[string]any)
	flat := *s // without inner schemas, which would be encoded again at each level
	flat.Properties, flat.Items, flat.AdditionalProperties, flat.PropertyNames, flat.ContentSchema, flat.AnyOf = nil, nil, nil, nil, nil, nil
	if data, err := json.Marshal(flat); err == nil {
		_ = json.Unmarshal(data, &all) // a schema without keywords is true, and leaves the map empty
	}
	for _, known := range []string{
		"type", "enum", "anyOf", "$ref", "minimum", "maximum", "properties", "required", "items", "minItems", "maxItems", "additionalProperties", "propertyNames",
		"format", "contentEncoding", "contentMediaType", "contentSchema", "title", "description", "examples", "$comment", "default",
	} {
		delete(all, known)
	}
	return all
}
