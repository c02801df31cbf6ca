package main

import (
	"database/sql"

	"github.com/seambus/seambus/outbox"
)

func init() {
	open = func(driver, dsn string) (*sql.DB, error) {
		if driver == "mysql" {
			return outbox.OpenMySQL(dsn)
		}
		return sql.Open(driver, dsn)
	}
}
