package dialecttest_test

import (
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// skips records a skip, and lets the test go on.
type skips struct {
	testing.TB
	skipped bool
}

func (s *skips) Skip(...any) { s.skipped = true }

func TestOnlyAnOrdinaryRoleSkipsTheTestsThatNeedASuperuser(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	d, test := dialecttest.Postgres(t), &skips{TB: t}
	var superuser string
	if err := d.Open(t).QueryRow(`SHOW is_superuser`).Scan(&superuser); err != nil {
		t.Fatal(err)
	}
	if d.NeedSuperuser(test); test.skipped != (superuser == "off") {
		t.Fatalf("is_superuser is %s, and the test is skipped: %t", superuser, test.skipped)
	}
	if d.Limited(t).NeedSuperuser(test); !test.skipped {
		t.Error("the test runs with an ordinary role")
	}
}
