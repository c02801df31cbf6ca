package inbox_test

import (
	"context"
	"database/sql/driver"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// On MySQL, TryNow does not lock the id. So a replay may remove the event between two of its statements.
func TestTryNowRefusesAnEventThatIsHandledMeanwhile(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	plain := d.Migrated(t, dialect.SetInbox)
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		if strings.Contains(text, "payload") && strings.Contains(text, "WHERE seq = ") {
			mustExec(t, plain, `DELETE FROM seambus_parked`)
		}
		return nil
	}})
	in, err := inbox.New(db)
	noError(t, err)
	_, err = in.Delay(deliver(keyed("e1", "41")), time.Hour)
	noError(t, err)

	out, err := in.TryNow(t.Context(), inbox.Order{By: "ann", Why: "stock is back"})
	if err != nil || out.Done != 0 || len(out.Refused) != 1 {
		t.Errorf("TryNow() = %+v, %v; want one refusal", out, err)
	}
}
