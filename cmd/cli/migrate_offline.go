package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/input"
)

// loadToPrint reads a configuration for `migrate print`, which connects to nothing. It replaces each
// server whose variables or secret files are missing by a stand-in of the same kind.
func (f *migrateFlags) loadToPrint(c *cobra.Command) (*config.Config, error) {
	if err := f.refuseFlags(c, "dsn-env", "prefix"); err != nil {
		return nil, err
	}
	if _, err := dialect.Named(f.dialect); f.dialect != "" && err != nil {
		return nil, fmt.Errorf("%w: --dialect: %w", errUsage, err)
	}
	var guessed []string // the databases whose dialect nothing names
	cfg, err := loadTables(func(opts ...config.Option) (*config.Config, error) {
		cfg, err := loadConfig(f.config, opts...)
		found, ok := errors.AsType[*config.Error](err)
		if !ok {
			return cfg, err
		}
		root, valid := readYAML(f.config)
		if !valid {
			return nil, err
		}
		guessed = f.replaceServers(c, root, found.Problems)
		if text, textErr := yaml.Marshal(root); textErr == nil {
			if cfg, otherErr := parseWithVariables(f.config, text, withLogins(opts)...); otherErr == nil {
				return cfg, nil
			}
		}
		return nil, err // only this error has the lines of the user's file
	})
	if err != nil {
		return nil, err
	}
	return cfg, f.checkDialect(cfg, guessed)
}

// replaceServers changes the parts of a file that have a reference without a value.
func (f *migrateFlags) replaceServers(c *cobra.Command, root *yaml.Node, problems []config.Problem) (guessed []string) {
	unresolved := func(key string) bool {
		return slices.ContainsFunc(problems, func(p config.Problem) bool {
			return strings.HasPrefix(p.Key+".", key+".") && errors.Is(&config.Error{Problems: []config.Problem{p}}, input.ErrReference)
		})
	}
	replaceBroker := func(key string, n *yaml.Node) {
		scheme, known := schemeOf(n)
		if !unresolved(key) || scheme == logTransport || n == nil || n.Kind != yaml.ScalarNode {
			return
		}
		if !known {
			warnOnce(c, fmt.Sprintf("%s of %s is an unresolved reference: if it is the sql transport, set it to include that transport's tables", key, f.config))
		}
		_ = n.Encode(map[string]any{cmp.Or(scheme, "unknown"): nil}) // such a map can be encoded
	}
	replaceBroker("transport", entriesOf(root)["transport"])
	for name, n := range entriesOf(entriesOf(root)["transports"]) {
		replaceBroker("transports."+name, n)
	}
	if n := entriesOf(root)["encryption"]; n != nil { // its keys are in a directory that only the service has
		_ = n.Encode(map[string]any{})
	}
	for name, n := range entriesOf(entriesOf(root)["databases"]) {
		if !unresolved("databases." + name) {
			continue
		}
		scheme, known := schemeOf(entriesOf(n)["url"])
		if !known {
			scheme = cmp.Or(f.dialect, string(dialect.Postgres))
			guessed = append(guessed, name)
		}
		_ = n.Encode(map[string]string{"url": scheme + "://unused/" + name})
	}
	return guessed
}

// checkDialect returns an error if the dialect of a printed database is unknown, or is not that of --dialect.
func (f *migrateFlags) checkDialect(cfg *config.Config, guessed []string) error {
	for _, name := range databasesWithTables(cfg) {
		db, ok := cfg.Databases[name]
		switch {
		case !ok || f.database != "" && name != f.database:
		case f.dialect == "" && slices.Contains(guessed, name):
			return fmt.Errorf("%w: the URL of databases.%s in %s is an unresolved reference: add --dialect postgres, mysql or sqlite", errUsage, name, f.config)
		case f.dialect != "" && !sameDialect(f.dialect, db.URL.Scheme):
			return fmt.Errorf("%w: --dialect is %s, but databases.%s in %s is %s: omit the flag", errUsage, f.dialect, name, f.config, db.URL.Scheme)
		}
	}
	return nil
}

func sameDialect(a, b string) bool {
	first, _ := dialect.Named(a)
	second, _ := dialect.Named(b)
	return first.Name() == second.Name()
}

// entriesOf returns the values of a mapping by their keys. n may be nil.
func entriesOf(n *yaml.Node) map[string]*yaml.Node {
	all := make(map[string]*yaml.Node)
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		all[n.Content[i].Value] = n.Content[i+1]
	}
	return all
}

// schemeOf returns the scheme of a URL, unless a reference hides it. n may be nil.
func schemeOf(n *yaml.Node) (scheme string, known bool) {
	if n == nil {
		return "", false
	}
	scheme, _, found := strings.Cut(n.Value, "://")
	if !found || strings.Contains(scheme, "${") {
		return "", false
	}
	return scheme, true
}
