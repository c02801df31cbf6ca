package orm_test

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"gorm.io/driver/mysql"
	"gorm.io/gorm"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/memory"
)

func TestGORMReadsTimesOnMariaDBOnlyWithParseTime(t *testing.T) {
	type Note struct{ CreatedAt time.Time }
	for query, reads := range map[string]bool{"?parseTime=true": true, "": false} {
		dsn, err := driver.ParseDSN(dialecttest.MySQL(t).DSN)
		check(t, err)
		link := "mysql://" + url.UserPassword(dsn.User, dsn.Passwd).String() + "@" + dsn.Addr + "/" + dsn.DBName
		path := filepath.Join(t.TempDir(), "seambus.yaml")
		check(t, os.WriteFile(path, []byte(file), 0o600))
		app, err := seambus.Open(t.Context(), path, config.WithDrivers(memory.Driver),
			config.WithEnvironment([]string{"URL=" + link + query}))
		check(t, err)
		db, err := gorm.Open(mysql.New(mysql.Config{Conn: app.DB("main")}))
		check(t, err)
		check(t, db.AutoMigrate(&Note{}))
		check(t, db.Create(&Note{}).Error)
		if err := db.Take(&Note{}).Error; (err == nil) != reads {
			t.Errorf("with the query %q, reading a time returns %v", query, err)
		}
		check(t, app.Close())
	}
}
