// Package file turns the YAML of a configuration, its variables and its flags into Go values. It
// connects to nothing.
//
// Read file.go first. document.go parses the YAML, and node.go holds the result as text. override.go and
// variables.go apply variables and flags to it. decode.go then fills a struct by its tags (field.go),
// with scalar.go, transport.go and url.go for single values. reference.go resolves references only in
// this last step, so their values are never parsed as YAML.
package file

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport"
)

// Link is the type of a database's URL, which [Source] ReadLink makes.
type Link interface {
	DataSource() (driver string, name transport.Secret)
}

// Source is all that a configuration is read from.
type Source struct {
	Name    string // of the file
	Text    []byte
	Env     map[string]string
	Flags   []string        // each is key=value
	Named   map[string]bool // databases and outboxes that the program names
	Drivers []transport.Driver
	// Lenient ignores the settings of a transport without a driver.
	Lenient bool
	// ReadLink returns the value of a key that is a [Link]; see [Resolver.DatabaseURL].
	ReadLink func(r *Resolver, text string, trusted bool, key string) (Link, password.Doubt, error)
}

// File is the result of reading, besides the values. It knows where each of them was written.
type File struct {
	Resolver
	Problems, Warnings []Problem
	// Fallback is the value of the key transport if it is a name from transports.
	Fallback string
	root     *node
}

func (s Source) decoder(typ reflect.Type) *decoder {
	return &decoder{File: File{Resolver: Resolver{Env: s.Env}}, source: s, typ: typ}
}

// Read sets the fields of the struct that config points to. If a problem keeps it from reading the
// keys at all, decoded is false.
func (s Source) Read(config any) (f File, decoded bool) {
	v := reflect.ValueOf(config).Elem()
	d := s.decoder(v.Type())
	d.root = nodeOf(s.Name, d.document())
	if len(d.root.keys) == 0 && len(d.Problems) > 0 { // the file could not be parsed
		return d.File, false
	}
	d.apply(d.root, s.Flags)
	if !d.version(d.root) {
		return d.File, false
	}
	d.Fallback, d.declared = d.namedDefault(d.root), transportNames(d.root)
	d.decode(d.root, v, "", field{})
	return d.File, true
}

// ReadTransport reads only the transport at path. T is the type of the whole configuration.
func ReadTransport[T any](s Source, path []string) (Transport, []Problem) {
	d := s.decoder(reflect.TypeFor[T]())
	root := nodeOf(s.Name, d.document())
	d.apply(root, s.Flags)
	t := d.transport(root.lookup(path), strings.Join(path, "."))
	return t, d.Problems
}

// fileVersion is the version of the file that this release reads.
const fileVersion = 1

// version checks the version of the file first. Otherwise the keys of another version would be
// reported as mistakes.
func (d *decoder) version(root *node) bool {
	n := root.child("version")
	if n == nil || n.kind != scalar {
		return true
	}
	text, err := d.peek(n.text)
	if version, _ := wholeNumber(text); err != nil || version == fileVersion { // decode reports the error
		return true
	}
	d.bad(n.at, "version", Shown(n.text)+" is not supported", fmt.Sprintf("this release reads version %d", fileVersion))
	return false
}

// Has reports whether the key at path is set.
func (f *File) Has(path ...string) bool { return f.root.lookup(path) != nil }

// Value returns the single value at path, which must be set. It leaves out a reference without a value,
// which Read reports.
func (f *File) Value(path ...string) string {
	value, _ := f.peek(f.root.lookup(path).text)
	return value
}

// Problem returns a problem of the value at path, or else of its closest parent.
func (f *File) Problem(text, remedy string, path ...string) Problem {
	shownPath := make([]string, len(path))
	for i, p := range path {
		shownPath[i] = Printable(p)
	}
	return f.root.where(path).problem(strings.Join(shownPath, "."), text, remedy)
}

// AddressReferences returns the references in the URL at path, except those in its login and its
// parameters. A variable that overrides the URL counts as a reference.
func (f *File) AddressReferences(path ...string) (references []string) {
	n := f.root.lookup(path)
	if n == nil {
		return nil
	}
	if n.at.trusted && strings.HasPrefix(n.at.where, envPrefix) {
		references = append(references, "${env:"+n.at.where+"}")
	}
	address, _, _ := strings.Cut(n.text, "?")
	for _, ref := range reference.FindAllString(address[strings.LastIndex(address, "@")+1:], -1) {
		if strings.HasSuffix(ref, "}") {
			references = append(references, ref)
		}
	}
	return references
}
