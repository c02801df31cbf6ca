package file

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/internal/safetext/input"
)

// MaxBytes is the size of the largest file.
const MaxBytes = 1 << 20

const (
	maxDepth    = 20
	maxNodes    = 50_000
	maxKeyBytes = 255

	nullTag = "!!null"
)

// Document returns the mapping in text, and whether it is valid YAML within the limits.
func Document(text []byte) (root *yaml.Node, valid bool) {
	d := Source{Text: input.Text(text)}.decoder(nil)
	root = d.document()
	return root, len(d.Problems) == 0
}

// document returns the file's mapping, without aliases and merges. It is empty if the file cannot be read.
func (d *decoder) document() *yaml.Node {
	empty := &yaml.Node{Kind: yaml.MappingNode, Line: 1}
	if len(d.source.Text) > MaxBytes {
		d.badLine(0, "", "is too large", "at most 1 MiB is read")
		return empty
	}
	rules := unquotedRules(d.source.Name, string(d.source.Text))
	d.Problems = append(d.Problems, rules...)
	dec := yaml.NewDecoder(bytes.NewReader(d.source.Text))
	doc, err := nextDocument(dec)
	if err != nil {
		if len(rules) == 0 {
			d.badSyntax(err)
		}
		return empty
	}
	if more, err := nextDocument(dec); err == nil {
		d.badLine(more.Line, "", "a second document begins", "keep only one in the file")
	} else if !errors.Is(err, io.EOF) {
		line, cause := syntax(err)
		d.Warnings = append(d.Warnings, Problem{Where: d.source.Name, Line: max(line, 1), Text: "the text after the first document is not read", Remedy: "remove or correct it (" + cause + ")"})
	}
	root := doc.Content[0]
	if root.Kind != yaml.MappingNode {
		d.badLine(max(doc.Line, 1), "", "is not a mapping", "begin with version: 1")
		return empty
	}
	if left := (room{maxNodes, MaxBytes}); !left.take(root) {
		d.badLine(0, "", "is too large", fmt.Sprintf("the limit is %d keys and values and 1 MiB in total, with aliases expanded", maxNodes))
		return empty
	}
	return d.plain(root, "", 0)
}

func (d *decoder) badLine(line int, key, text, remedy string) {
	d.report(Problem{Where: d.source.Name, Line: line, Key: key, Text: text, Remedy: remedy})
}

// nextDocument skips empty documents, which templates write before and after the real one.
func nextDocument(dec *yaml.Decoder) (*yaml.Node, error) {
	for {
		var doc yaml.Node
		if err := dec.Decode(&doc); err != nil || doc.Content[0].Tag != nullTag {
			return &doc, err
		}
	}
}

// room is what is left of the limits of a file.
type room struct{ nodes, bytes int }

// take reports whether y fits. It stops at the limit, so it also ends for an anchor that contains itself.
func (r *room) take(y *yaml.Node) bool {
	y = cmp.Or(y.Alias, y)
	r.nodes--
	r.bytes -= len(y.Value)
	return r.nodes >= 0 && r.bytes >= 0 && !slices.ContainsFunc(y.Content, func(child *yaml.Node) bool { return !r.take(child) })
}

// plain returns a copy of y without aliases and merges, so that a variable changes only one use of an anchor.
func (d *decoder) plain(y *yaml.Node, key string, depth int) *yaml.Node {
	y = cmp.Or(y.Alias, y)
	key = fmt.Sprintf("%.*s", maxKeyBytes, key) // each problem below it has a copy
	if depth > maxDepth {
		d.badLine(y.Line, key, "is nested too deeply", fmt.Sprintf("use at most %d levels", maxDepth))
		return &yaml.Node{Line: y.Line}
	}
	out := &yaml.Node{Kind: y.Kind, Tag: y.Tag, Value: y.Value, Line: y.Line}
	if y.Kind == yaml.MappingNode {
		out.Content = d.pairs(y, key, depth)
		return out
	}
	for i, item := range y.Content {
		out.Content = append(out.Content, d.plain(item, join(key, strconv.Itoa(i)), depth+1))
	}
	return out
}

// pairs returns the valid keys of a mapping, each followed by its value.
func (d *decoder) pairs(y *yaml.Node, key string, depth int) (content []*yaml.Node) {
	add := func(name string, line int, value *yaml.Node) {
		content = append(content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name, Line: line}, value)
	}
	first := make(map[string]int)
	var merged map[string]yaml.Node
	for pair := range slices.Chunk(y.Content, 2) {
		k, line := cmp.Or(pair[0].Alias, pair[0]), pair[0].Line
		switch {
		case k.Kind != yaml.ScalarNode || k.Value == "":
			d.badLine(line, key, "has a key that is not a single value", "write plain text as the key")
		case len(k.Value) > maxKeyBytes:
			d.badLine(line, key, fmt.Sprintf("has a key of %d bytes", len(k.Value)), fmt.Sprintf("use at most %d", maxKeyBytes))
		case first[k.Value] != 0:
			d.badLine(line, join(key, k.Value), fmt.Sprintf("appears twice, first on line %d", first[k.Value]), "keep one")
		case k.Tag == "!!merge":
			first[k.Value] = line
			merge := yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{k, d.plain(pair[1], key, depth+1)}}
			if merge.Decode(&merged) != nil {
				d.badLine(line, join(key, k.Value), "is not a mapping or a list of mappings", "write <<: *name, with the anchor of a mapping")
			}
		default:
			first[k.Value] = line
			add(k.Value, line, d.plain(pair[1], join(key, k.Value), depth+1))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(merged)) {
		if value := merged[name]; first[name] == 0 {
			add(name, value.Line, &value)
		}
	}
	return content
}

// badSyntax reports an error of the YAML library, with its cause if that is a common mistake.
func (d *decoder) badSyntax(err error) {
	if at := tabIndent.FindIndex(d.source.Text); at != nil {
		d.badLine(1+bytes.Count(d.source.Text[:at[0]], []byte("\n")), "", "is indented with a tab", "use spaces")
	}
	if line := unquotedReference(string(d.source.Text)); line > 0 {
		d.badLine(line, "", "has an unquoted reference inside { } or [ ], where YAML parses its braces as a mapping",
			`put the value in quotes, as in {url: "${env:NAME}"}`)
		return
	}
	line, cause := syntax(err)
	d.badLine(line, "", cause, "write one YAML document that begins with version: 1")
}

var tabIndent = regexp.MustCompile(`(?m)^ *\t`)

var quotedOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|#.*`)

// unquotedReference returns the line of the reference that causes a syntax error, or zero if the error has
// another cause.
func unquotedReference(text string) int {
	if _, err := nextDocument(yaml.NewDecoder(strings.NewReader(reference.ReplaceAllString(text, "x")))); err != nil {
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

// Without quotes, YAML takes a * at the beginning for an alias, and refuses an @. Inside { } a comma ends
// the value. A * before a letter is a real alias.
var (
	ruleWithSign  = regexp.MustCompile(`(?:^|[{,])\s*cron:\s+((?:\*\B|[@?]).*?)\s*(?:$|}|,\s*\w+:)`)
	ruleWithComma = regexp.MustCompile(`[{,]\s*cron:\s+(\d[^,}:]*(?:,[^,}:]+)+?)\s*(?:}|,\s*\w+:)`)
)

// unquotedRules returns a problem for each rule that YAML cannot read without quotes.
func unquotedRules(file, text string) (problems []Problem) {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(" "+line, " #")
		for _, pattern := range []*regexp.Regexp{ruleWithSign, ruleWithComma} {
			if m := pattern.FindStringSubmatch(line); m != nil {
				problems = append(problems, Problem{
					Where: file, Line: i + 1, Text: "has an unquoted cron rule, in which *, @ or a comma is YAML syntax",
					Remedy: fmt.Sprintf("write cron: %.255q", m[1]),
				})
			}
		}
	}
	return problems
}
