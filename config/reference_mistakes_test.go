package config_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/memory"
)

func TestErrorNamesTheCauseOfAMistypedReference(t *testing.T) {
	t.Parallel()
	const start = "version: 1\nservice: ${env:NAME} # {\ntransport: memory\ndatabases:\n"
	for database, want := range map[string]string{
		`  main: {url: ${env:U}}`:                   "x.yaml:5: has an unquoted reference",
		"  main: {\n    url: sqlite://${env:U}.db}": "x.yaml:6: has an unquoted reference",
		`  main: {url: "${env:U}"`:                  "did not find expected",
		`  main: {url: "${env:U:-hunter2}"}`:        "specifies a shell-style default for the environment variable U",
		`  main: {url: "${env:UNSET:=hunter2}"}`:    "write ${env:UNSET}, and set the variable",
	} {
		_, err := config.Parse("x.yaml", []byte(start+database+"\n"), config.WithDrivers(memory.Driver),
			config.WithEnvironment([]string{"NAME=shop", "U=sqlite://shop.db"}))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s\ngives %v\nwant %q, and no default", database, err, want)
		}
	}
}
