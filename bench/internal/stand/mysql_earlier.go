//go:build earlier

package stand

import (
	"database/sql"
	"errors"
)

func openMySQL(string) (*sql.DB, error) { return nil, errors.ErrUnsupported }
