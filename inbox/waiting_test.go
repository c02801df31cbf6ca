package inbox_test

import (
	"context"
	"database/sql"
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
	d.Driver = "hooked-" + d.Schema()
	sql.Register(d.Driver, hookedDriver{plain.Driver(), func(text string) {
		if strings.Contains(text, "payload") && strings.Contains(text, "WHERE seq = ") {
			mustExec(t, plain, `DELETE FROM seambus_parked`)
		}
	}})
	in, err := inbox.New(d.Open(t))
	noError(t, err)
	_, err = in.Delay(deliver(keyed("e1", "41")), time.Hour)
	noError(t, err)

	out, err := in.TryNow(t.Context(), inbox.Order{By: "ann", Why: "stock is back"})
	if err != nil || out.Done != 0 || len(out.Refused) != 1 {
		t.Errorf("TryNow() = %+v, %v; want one refusal", out, err)
	}
}

// hookedDriver calls before with the text of each statement.
type hookedDriver struct {
	driver.Driver

	before func(text string)
}

func (d hookedDriver) Open(dsn string) (driver.Conn, error) {
	conn, err := d.Driver.Open(dsn)
	return hookedConn{conn, d.before}, err
}

type hookedConn struct {
	driver.Conn

	before func(text string)
}

func (c hookedConn) Prepare(text string) (driver.Stmt, error) {
	c.before(text)
	return c.Conn.Prepare(text)
}

func (c hookedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	return c.Conn.(driver.ConnBeginTx).BeginTx(ctx, opts)
}
