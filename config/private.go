package config

import (
	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/transport"
)

// internals has the functions that only other packages of Seambus call; see package private.
type internals struct{}

// Schema returns the JSON Schema of a configuration with these transports.
func (internals) Schema(drivers ...transport.Driver) ([]byte, error) {
	return file.Schema(Config{}, drivers)
}

// Document returns the mapping in the text of a configuration, without aliases and merges, for tools
// that need no valid file. It leaves out what is not valid YAML.
func (internals) Document(text []byte) (root *yaml.Node, valid bool) { return file.Document(text) }

// DatabaseReferences returns the references from which a database takes its server or its name, such
// as ${env:DATABASE_URL}. A variable that overrides the URL has the same form. References to the
// user, the password and parameters are left out. The result contains no values.
func (internals) DatabaseReferences(c *Config, name string) []string {
	return c.in().file.AddressReferences("databases", name, "url")
}

type privateAPI = private.API[internals]

var _ = new(Stack).privateAPI // the linter does not see its use in other packages
