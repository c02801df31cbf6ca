package sqllog_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

// withoutArrays hides the method with which pgx accepts slices.
type withoutArrays struct{ driver.Connector }

func (c withoutArrays) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return struct{ dialecttest.Conn }{conn.(dialecttest.Conn)}, nil
}

func TestStartBlamesTheDriverOnlyIfItRefusesArrays(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	lost := dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		if strings.HasPrefix(text, "SELECT cardinality") {
			return io.ErrUnexpectedEOF
		}
		return nil
	}}.Connector(d.Migrated(t, dialect.SetLog).Driver(), d.DSN)
	for refuses, connector := range map[bool]driver.Connector{false: lost, true: withoutArrays{lost}} {
		db := sql.OpenDB(connector)
		_, err := sqllog.New(t.Context(), db)
		if strings.Contains(fmt.Sprint(err), "does not support arrays") != refuses || errors.Is(err, io.ErrUnexpectedEOF) == refuses {
			t.Errorf("the driver refuses arrays: %v; New returns %v", refuses, err)
		}
		_ = db.Close()
	}
}
