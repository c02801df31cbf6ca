package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestKeyWatchIsMigratedAndChecked(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	file := func(more string) string {
		return writeConfig(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: memory\ndatabases: {main: {url: %q}}\ninbox: {}\n%s", d.DSN, more))
	}
	plain, watching := file(""), file("watch: [orders]\n")
	if code, out, _ := call(t, "migrate", "up", "--config", plain); code != exitOK || strings.Contains(out, "watch") {
		t.Fatalf("without watchers: exit %d\n%s", code, out)
	}
	if code, out, _ := call(t, "check", "--config", watching); code == exitOK || !strings.Contains(out, "watch") {
		t.Errorf("check does not find that the tables are missing: exit %d\n%s", code, out)
	}
	for _, args := range [][]string{{"migrate", "up"}, {"check"}} {
		if code, out, errOut := call(t, append(args, "--config", watching)...); code != exitOK {
			t.Fatalf("%s: exit %d\n%s%s", args, code, out, errOut)
		}
	}
	cfg, err := (&configFlags{file: watching}).load()
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	configtest.WantAll(t, fmt.Sprint(stack.Run(ended), stack.Close()), `"orders" is not watched by this program`)
}

func TestMistakesInTheKeyWatchAreReportedTogether(t *testing.T) {
	t.Parallel()
	_, err := (&configFlags{file: writeConfig(t, "version: 1\ntransport: memory\nwatch: [orders/g]\n")}).load()
	configtest.WantAll(t, fmt.Sprint(err), "add the inbox setting", "add the service setting", `"orders/g" is not a valid topic name`)
}
