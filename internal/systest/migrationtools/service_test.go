//go:build nightly

package migrationtools

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

const root = "../../.."

var program string // the command seambus

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "seambus")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "seambus")
	if out, err := exec.Command("go", "build", "-C", root, "-ldflags=-s -w", "-o", program, "./cmd/seambus").CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	m.Run()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// service has a configuration, a database, and a directory of migrations with one of its own.
type service struct {
	dialecttest.Database
	t         *testing.T
	tool      tool
	db        *sql.DB
	file, dir string
}

func newService(t *testing.T, tool tool, d dialecttest.Database) *service {
	s := &service{Database: d, t: t, tool: tool, db: d.Open(t), file: filepath.Join(t.TempDir(), "seambus.yaml"), dir: t.TempDir()}
	s.configure("{default: {}}")
	s.addMigration("00001_bookings", "CREATE TABLE bookings (id VARCHAR(20));")
	return s
}

func (s *service) configure(outboxes string) {
	address := s.DSN
	if s.Name == dialect.MySQL {
		c, err := mysql.ParseDSN(s.DSN)
		check(s.t, err)
		address = (&url.URL{Scheme: "mysql", User: url.UserPassword(c.User, c.Passwd), Host: c.Addr, Path: c.DBName}).String()
	}
	secret := filepath.Join(filepath.Dir(s.file), "url")
	check(s.t, os.WriteFile(secret, []byte(address), 0o600))
	check(s.t, os.WriteFile(s.file, fmt.Appendf(nil,
		"version: 1\nservice: hotel\ntransport: sql://main\ndatabases: {main: {url: \"${file:%s}\"}}\noutboxes: %s\ninbox: {}\n", secret, outboxes), 0o600))
}

func (s *service) addMigration(name, text string) {
	check(s.t, os.WriteFile(filepath.Join(s.dir, name+s.tool.ending), []byte(s.tool.header+text+"\n"), 0o600))
}

// seambus runs the command, which must succeed.
func (s *service) seambus(args ...string) string {
	s.t.Helper()
	out, err := exec.CommandContext(s.t.Context(), program, append(args, "--config", s.file)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("seambus %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (s *service) print(args ...string) string {
	s.t.Helper()
	return s.seambus(append([]string{"migrate", "print", "--format", s.tool.format, "--dir", s.dir}, args...)...)
}

func (s *service) up() error { return s.tool.up(s.t, s.Database, s.dir) }

// exec runs a text with several statements.
func (s *service) exec(text string) {
	s.t.Helper()
	d := s.Database
	if d.Name == dialect.MySQL {
		c, err := mysql.ParseDSN(d.DSN)
		check(s.t, err)
		c.MultiStatements = true
		d.DSN = c.FormatDSN()
	}
	db := d.Open(s.t)
	defer db.Close()
	_, err := db.Exec(text)
	check(s.t, err)
}

// released returns the SQL of the tables and rows that a release has left.
func (s *service) released(release string) string {
	text, err := os.ReadFile(filepath.Join(root, "internal", "systest", "released", "testdata", release, "shop", string(s.Name)+".sql"))
	check(s.t, err)
	return string(text)
}

type booked struct{ ID string }

func (booked) EventType() string      { return "room.booked" }
func (e booked) PartitionKey() string { return e.ID }

var bookings = event.NewTopic("bookings", booked{})

// works checks that no step is missing, and that an event passes outbox, log and inbox.
func (s *service) works() {
	t := s.t
	t.Helper()
	s.seambus("migrate", "status")
	s.seambus("check")
	cfg, err := config.Load(s.file, config.WithDrivers(sqllog.Driver))
	check(t, err)
	stack, err := config.Open(t.Context(), cfg)
	check(t, err)
	bus.Handle(stack.Bus(), bookings, "reception", func(ctx context.Context, e booked) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, "INSERT INTO bookings (id) VALUES ('"+e.ID+"')")
		return err
	})
	box := stack.Outbox("default")
	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, bookings, booked{"7"}) }))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- stack.Run(ctx) }()
	await.Success(t, "the booking is handled", func() error { return s.db.QueryRow("SELECT id FROM bookings").Scan(new(string)) })
	stop()
	check(t, <-done)
}
