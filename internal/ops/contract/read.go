package contract

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/safetext/input"
)

// Limits of a contract file. Package jsonschema needs almost 1 kB for each schema, and parses each
// byte again for every schema around it.
const (
	maxBytes  = 4 << 20
	maxDepth  = 100
	maxValues = 100_000
	maxWeight = 16 << 20
)

// Read reads a contract that [Contract.Write] wrote. After a byte-order mark it also reads UTF-16.
// It returns an error if the topic's name or a schema is missing. Before it parses the text, it refuses
// more than 4 MiB, 100 levels or 100,000 values, or more than 16 MiB for size times average depth.
func Read(r io.Reader) (*Contract, error) {
	data, err := input.Read(r, maxBytes)
	if err == nil {
		err = checkExtent(input.Measure(data))
	}
	if err != nil {
		return nil, fmt.Errorf("contract: %w", err)
	}
	c := new(Contract)
	if err := json.Unmarshal(data, c); err != nil {
		return nil, fmt.Errorf("contract: not a contract file: %w", explain(err, data))
	}
	if err := c.check(); err != nil {
		return nil, err
	}
	return c, nil
}

func checkExtent(e input.Extent) error {
	const remedy = "use flatter events, or split the topic"
	switch {
	case e.Depth > maxDepth:
		return fmt.Errorf("the file is nested %d levels deep, want at most %d: %s", e.Depth, maxDepth, remedy)
	case e.Values > maxValues:
		return fmt.Errorf("the file has %d values, want at most %d: %s", e.Values, maxValues, remedy)
	case e.Weight > maxWeight:
		return fmt.Errorf("the file's size times its average depth is %d, want at most %d: %s", e.Weight, maxWeight, remedy)
	}
	return nil
}

// explain adds the line to a syntax error, and its cause if that is known.
func explain(err error, data []byte) error {
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return err
	}
	if causes := input.Pasted(data); len(causes) > 0 {
		return fmt.Errorf("line %d %s (%s): %w", causes[0].Line, causes[0].Text, causes[0].Remedy, err)
	}
	return fmt.Errorf("line %d: %w", 1+bytes.Count(data[:min(int(syntax.Offset), len(data))], []byte("\n")), err)
}

func (c *Contract) check() error {
	switch {
	case c.Topic == "":
		return errors.New(`contract: not a contract file: it has no "topic"`)
	case len(c.Topic) > metadata.MaxTypeBytes:
		return fmt.Errorf("contract: topic %.80q: %w", c.Topic, topicnames.ErrInvalid)
	case c.Format > currentFormat:
		return fmt.Errorf("contract: topic %q: format is %d, want at most %d: update Seambus", c.Topic, c.Format, currentFormat)
	}
	var errs []error
	for _, types := range []map[string]Type{c.Types, c.FirstFormat} {
		for _, wire := range slices.Sorted(maps.Keys(types)) {
			if err := types[wire].check(wire); err != nil {
				errs = append(errs, fmt.Errorf("contract: topic %q, type %.80q: %w", c.Topic, wire, err))
			}
		}
	}
	return errors.Join(errs...)
}

func (t Type) check(wire string) error {
	if t.Schema == nil && t.ContentType == "" {
		return errors.New("no schema")
	}
	longest, null := max(len(wire), len(t.SchemaVersion)), t.Schema != nil && hasNull(t.Schema)
	for version, s := range t.Upgrades {
		longest, null = max(longest, len(version)), null || hasNull(s)
	}
	switch {
	case longest > metadata.MaxTypeBytes:
		return fmt.Errorf("its name or a schema version has %d bytes, want at most %d", longest, metadata.MaxTypeBytes)
	case null:
		return errors.New("a schema is null: delete it together with its name")
	}
	return nil
}

func hasNull(s *jsonschema.Schema) bool { return s == nil || slices.ContainsFunc(children(s), hasNull) }

// children returns the schemas in s, under the keywords that [Of] writes.
func children(s *jsonschema.Schema) []*jsonschema.Schema {
	all := slices.AppendSeq(slices.Clone(s.AnyOf), maps.Values(s.Properties))
	for _, child := range []*jsonschema.Schema{s.Items, s.AdditionalProperties, s.PropertyNames, s.ContentSchema} {
		if child != nil {
			all = append(all, child)
		}
	}
	return all
}
