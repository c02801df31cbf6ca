package released_test

import (
	"os"
	"testing"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/systest/released/write/invoices"
	"github.com/seambus/seambus/internal/testkit/released"
)

// An update of this module must not fail the contract tests of users whose events are unchanged.
func TestReleasedContractFilesStayUpToDate(t *testing.T) {
	t.Parallel()
	released.Each(t, "contracts", func(t *testing.T, dir string) {
		copied := t.TempDir() // with SEAMBUS_UPDATE_CONTRACTS, Contract writes the files
		check(t, os.CopyFS(copied, os.DirFS(dir)))
		bustest.Contract(t, copied, invoices.Topic)
	})
}
