package cli

import (
	"fmt"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestCommandsAcceptTheParametersOfPgxpool(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	url := dialecttest.Postgres(t).DSN + "&pool_max_conns=8&pool_min_conns=1&options=-c%20statement_timeout%3D60000"
	file := writeConfig(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: memory\ndatabases: {main: {url: %q}}\noutboxes: {default: {}}\n", url))
	variable := newVariable(t, url)
	for _, line := range []string{
		"migrate up --config " + file, "check --config " + file, "outbox status --dsn-env " + variable,
		"drill rollback --orders 10 --scale 100 --dialect postgres --dsn-env " + variable,
	} {
		if code, out, errOut := call(t, words(line)...); code != exitOK {
			t.Errorf("%s: exit %d: %s%s", line, code, out, errOut)
		}
	}
}
