package file

import (
	"slices"

	"go.yaml.in/yaml/v3"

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
	kind kind
	text string
	// written is the text of the list, if the node is a part of it that a reference has given.
	written string
	items   []*node
	keys    []entry
	at      origin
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

// lookup returns the node at path, or nil.
func (n *node) lookup(path []string) *node {
	for _, name := range path {
		n = n.child(name)
	}
	return n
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

// dropEmpty removes the keys without a value, so that later checks take them for left out.
func (n *node) dropEmpty() {
	n.keys = slices.DeleteFunc(n.keys, func(e entry) bool { return e.value.kind == null })
}

// nodeOf converts a part of the result of [decoder.document]. It keeps the text of each value, because
// only the key knows its type: 1.10 and no are names in one key, a number and a boolean in others.
func nodeOf(file string, y *yaml.Node) *node {
	n := &node{kind: broken, at: origin{where: file, line: y.Line}}
	switch {
	case y.Kind == yaml.ScalarNode && y.Tag == nullTag:
		n.kind = null
	case y.Kind == yaml.ScalarNode:
		n.kind, n.text = scalar, y.Value
	case y.Kind == yaml.SequenceNode:
		n.kind = list
		for _, item := range y.Content {
			n.items = append(n.items, nodeOf(file, item))
		}
	case y.Kind == yaml.MappingNode:
		n.kind = mapping
		for pair := range slices.Chunk(y.Content, 2) {
			n.keys = append(n.keys, entry{pair[0].Value, origin{where: file, line: pair[0].Line}, nodeOf(file, pair[1])})
		}
	}
	return n
}

func join(key, name string) string {
	if key == "" {
		return name
	}
	return key + "." + name
}
