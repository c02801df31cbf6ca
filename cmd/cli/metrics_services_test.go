package cli

import (
	"path/filepath"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestMetricsReportTheOtherServicesIfOneDatabaseIsDown(t *testing.T) {
	t.Parallel()
	up := dialecttest.SQLite(t)
	up.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	down := dialecttest.Database{Name: dialect.SQLite, Driver: "sqlite", DSN: "file:" + filepath.Join(t.TempDir(), "missing.db")}
	shop, billing := configOf(t, up, "shop"), configOf(t, down, "billing")
	code, out, errOut := call(t, "metrics", "--config", shop, "--config", billing)
	if code != exitOK {
		t.Fatalf("exit %d: %s", code, errOut)
	}
	wantText(t, out, `seambus_inbox_reader_up{service_name="/shop"} 1`, `seambus_inbox_reader_up{service_name="/billing"} 0`, `problem="unreachable",service_name="/billing"`)
	wantText(t, errOut, "billing: inbox cannot be read")
	if code, out, _ := call(t, "metrics", "--config", billing); code == exitOK || out != "" {
		t.Errorf("without any readable service, got exit %d and %s", code, out)
	}
}
