package config

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/internal/safetext/password"
)

// origin says where a value comes from.
type origin struct {
	where string
	line  int
	// trusted is true for values from the environment, which may contain secrets directly.
	trusted bool
	// doubtfulURL is the key of the URL that contains the value, if the value may be a part of the
	// URL's password.
	doubtfulURL string
}

// problem returns a problem of the value.
func (at origin) problem(key, text, remedy string) Problem {
	if at.doubtfulURL != "" {
		key, text, remedy = at.doubtfulURL, "has a mistake that is not shown, because it may be in the password", password.Advice
	}
	return Problem{Where: at.where, Line: at.line, Key: key, Text: text, Remedy: remedy}
}

type kind int

const (
	scalar kind = iota
	list
	mapping
	null
	broken // invalid, and already reported
)

// node is an unconverted value from the file, the environment or a flag.
type node struct {
	kind  kind
	text  string
	items []*node
	keys  []entry
	at    origin
}

type entry struct {
	name  string
	at    origin
	value *node
}

func (n *node) child(name string) *node {
	if n == nil {
		return nil
	}
	for _, e := range n.keys {
		if e.name == name {
			return e.value
		}
	}
	return nil
}

// where returns the origin of the value at path. If path does not exist, it returns the
// origin of the closest existing parent.
func (n *node) where(path []string) origin {
	at := n.at
	for _, name := range path {
		i := slices.IndexFunc(n.keys, func(e entry) bool { return e.name == name })
		if i < 0 {
			return at
		}
		at, n = n.keys[i].at, n.keys[i].value
	}
	return at
}

// set replaces the value at path.
func (n *node) set(path []string, value *node) {
	if n.kind != mapping {
		*n = node{kind: mapping, at: value.at}
	}
	i := slices.IndexFunc(n.keys, func(e entry) bool { return e.name == path[0] })
	if i < 0 {
		i = len(n.keys)
		n.keys = append(n.keys, entry{path[0], value.at, &node{kind: null, at: value.at}})
	}
	if len(path) == 1 {
		n.keys[i].value, n.keys[i].at = value, value.at
		return
	}
	n.keys[i].value.set(path[1:], value)
}

const (
	maxBytes    = 1 << 20
	maxDepth    = 20
	maxNodes    = 50_000
	maxKeyBytes = 255
)

// parse reads the text of the file. It reports YAML features beyond plain mappings, lists and
// scalars.
func parse(name string, text []byte, report func(Problem)) *node {
	root := &node{kind: mapping, at: origin{where: name, line: 1}}
	if len(text) > maxBytes {
		report(Problem{Where: name, Text: "is too large", Remedy: "at most 1 MiB is read"})
		return root
	}
	dec := yaml.NewDecoder(strings.NewReader(string(text)))
	var doc, more yaml.Node
	rules := unquotedRules(name, string(text))
	for _, p := range rules {
		report(p)
	}
	if err := dec.Decode(&doc); err != nil {
		if len(rules) > 0 {
			return root
		}
		if at := tabIndent.FindIndex(text); at != nil {
			report(Problem{Where: name, Line: 1 + strings.Count(string(text[:at[0]]), "\n"), Text: "is indented with a tab", Remedy: "use spaces"})
		}
		line, cause := syntax(err)
		if at := unquotedReference(string(text)); at > 0 {
			report(Problem{Where: name, Line: at, Text: "has a reference without quotes inside { } or [ ], where YAML takes its braces for a mapping",
				Remedy: `put the value in quotes, as in {url: "${env:NAME}"}`})
			return root
		}
		report(Problem{Where: name, Line: line, Text: cause, Remedy: "write one YAML document that begins with version: 1"})
		return root
	}
	if dec.Decode(&more) == nil {
		report(Problem{Where: name, Line: more.Line, Text: "a second document begins", Remedy: "keep only one in the file"})
	}
	if len(doc.Content) != 1 || doc.Content[0].Kind != yaml.MappingNode {
		report(Problem{Where: name, Line: max(doc.Line, 1), Text: "is not a mapping", Remedy: "begin with version: 1"})
		return root
	}
	if n := countNodes(doc.Content[0]); n > maxNodes {
		report(Problem{Where: name, Text: fmt.Sprintf("has %d keys and values", n), Remedy: fmt.Sprintf("at most %d are read", maxNodes)})
		return root
	}
	c := converter{name: name, report: report}
	return c.convert(doc.Content[0], "", 0)
}

func countNodes(y *yaml.Node) int {
	n := 1
	for _, child := range y.Content {
		n += countNodes(child)
	}
	return n
}

// pasted reports characters that come from pasting. If the file has no problem, they are only
// warnings, because they may be intended.
func (d *decoder) pasted(name string) {
	if len(d.text) > maxBytes {
		return
	}
	var found []Problem
	for _, c := range input.Pasted(d.text) {
		found = append(found, Problem{Where: name, Line: c.Line, Text: c.Text, Remedy: c.Remedy})
	}
	if len(d.problems) == 0 {
		d.warnings = append(d.warnings, found...)
		return
	}
	d.problems = append(found, d.problems...) // the cause stands before its effects in the line
}

var tabIndent = regexp.MustCompile(`(?m)^ *\t`)

var quotedOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|#.*`)

// unquotedReference returns the line of the reference that causes a syntax error, or zero if the error has
// another cause.
func unquotedReference(text string) int {
	if yaml.Unmarshal([]byte(reference.ReplaceAllString(text, "x")), new(yaml.Node)) != nil {
		return 0
	}
	depth := 0
	for i, line := range strings.Split(text, "\n") {
		line = reference.ReplaceAllString(quotedOrComment.ReplaceAllString(line, ""), "\x00")
		for _, c := range line {
			switch {
			case c == '{', c == '[':
				depth++
			case c == '}', c == ']':
				depth--
			case c == 0 && depth > 0:
				return i + 1
			}
		}
	}
	return 0
}

var syntaxLine = regexp.MustCompile(`^line (\d+): (.*)$`)

// syntax returns the line and the message of a YAML error, without values from the file.
func syntax(err error) (int, string) {
	text, ours := strings.CutPrefix(err.Error(), "yaml: ")
	switch m := syntaxLine.FindStringSubmatch(text); {
	case errors.Is(err, io.EOF):
		return 0, "is empty"
	case m != nil:
		line, _ := strconv.Atoi(m[1]) // cannot fail, because the pattern matches only digits
		return line, m[2]
	case ours:
		return 0, text
	default:
		return 0, "is not YAML"
	}
}

type converter struct {
	name   string
	report func(Problem)
}

func (c converter) convert(y *yaml.Node, key string, depth int) *node {
	key = fmt.Sprintf("%.*s", maxKeyBytes, key) // each problem below it has a copy
	n := &node{at: origin{where: c.name, line: y.Line}, text: y.Value, kind: broken}
	bad := func(text, remedy string) *node {
		c.report(Problem{Where: c.name, Line: y.Line, Key: key, Text: text, Remedy: remedy})
		return n
	}
	switch {
	case depth > maxDepth:
		return bad("is nested too deeply", fmt.Sprintf("use at most %d levels", maxDepth))
	case y.Kind == yaml.AliasNode || y.Anchor != "":
		return bad("anchors and aliases are not supported", "write the value itself")
	case y.Kind == yaml.ScalarNode && y.Tag == "!!null":
		n.kind = null
	case y.Kind == yaml.ScalarNode:
		n.kind = scalar
	case y.Kind == yaml.SequenceNode:
		n.kind = list
		for i, item := range y.Content {
			n.items = append(n.items, c.convert(item, join(key, strconv.Itoa(i)), depth+1))
		}
	case y.Kind == yaml.MappingNode:
		n.kind = mapping
		c.pairs(n, y, key, depth)
	}
	return n
}

func (c converter) pairs(n *node, y *yaml.Node, key string, depth int) {
	first := make(map[string]int)
	for i := 0; i+1 < len(y.Content); i += 2 {
		k := y.Content[i]
		full := join(key, k.Value)
		if k.Kind != yaml.ScalarNode || k.Tag == "!!merge" || k.Value == "" {
			c.report(Problem{Where: c.name, Line: k.Line, Key: key, Text: "has a key that is not a single value", Remedy: "write plain text as the key"})
			continue
		}
		if len(k.Value) > maxKeyBytes {
			c.report(Problem{Where: c.name, Line: k.Line, Key: key, Text: fmt.Sprintf("has a key of %d bytes", len(k.Value)), Remedy: fmt.Sprintf("use at most %d", maxKeyBytes)})
			continue
		}
		if line, again := first[k.Value]; again {
			c.report(Problem{Where: c.name, Line: k.Line, Key: full, Text: fmt.Sprintf("appears twice, first on line %d", line), Remedy: "keep one"})
			continue
		}
		first[k.Value] = k.Line
		n.keys = append(n.keys, entry{k.Value, origin{where: c.name, line: k.Line}, c.convert(y.Content[i+1], full, depth+1)})
	}
}

func join(key, name string) string {
	if key == "" {
		return name
	}
	return key + "." + name
}
