package seambus_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqllog"
)

// shopVariable turns the test program into a service. Its lines are file, driver and data source.
const shopVariable = "TEST_SHOP"

func TestMain(m *testing.M) {
	if args := strings.Split(os.Getenv(shopVariable), "\n"); len(args) == 3 {
		if err := runShop(args[0], args[1], args[2]); err != nil {
			log.Fatal(err)
		}
		return
	}
	if way, file, ok := strings.Cut(os.Getenv(wayVariable), "\n"); ok {
		if err := runOneHandler(way, file); err != nil {
			log.Fatal(err)
		}
		return
	}
	m.Run()
}

// runShop logs each request that it accepts, reads its body, and then records an event.
func runShop(file, driver, dsn string) error {
	db, err := dialecttest.Open(driver, dsn)
	if err != nil {
		return err
	}
	if db.SetMaxOpenConns(12); driver == "sqlite" {
		db.SetMaxOpenConns(1)
	}
	app, err := seambus.Open(context.Background(), file, config.WithDrivers(sqllog.Driver), config.WithDatabase("main", db))
	if err != nil {
		return err
	}
	bus.Handle(app.Bus(), orders, "billing", func(ctx context.Context, e placed) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO invoices VALUES ('`+e.Order+`')`) // the test chooses the text
		return err
	})
	return app.Serve(context.Background(), "127.0.0.1:0", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		order := strings.TrimPrefix(r.URL.Path, "/")
		log.Print("accepted ", order)
		_, err := io.Copy(io.Discard, r.Body)
		if err := errors.Join(err, record(r.Context(), app, order)); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
}

type shop struct {
	*exec.Cmd
	log     *await.Buffer
	address string
}

func startShop(t *testing.T, d dialecttest.Database) *shop {
	t.Helper()
	file := writeFile(t, "version: 1\ntransport: sql://main?migrate=true\noutboxes: {default: {migrate: true}}\ninbox: {migrate: true}\ndrain_timeout: 10m\n")
	s := &shop{Cmd: exec.CommandContext(t.Context(), os.Args[0]), log: new(await.Buffer)}
	s.Env = append(os.Environ(), shopVariable+"="+file+"\n"+d.Driver+"\n"+d.DSN)
	s.Stderr = s.log
	must(t, s.Start())
	t.Cleanup(func() {
		if s.Wait(); t.Failed() {
			t.Log(s.log)
		}
	})
	s.address = addressIn(t, s.log)
	return s
}

func (s *shop) accepted() (orders []string) {
	for _, found := range regexp.MustCompile(`accepted (\S+)\n`).FindAllStringSubmatch(s.log.String(), -1) {
		orders = append(orders, found[1])
	}
	return orders
}

func TestSIGTERMUnderLoadFailsNoAcceptedRequestAndLosesNoEvent(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		_, err := db.Exec(`CREATE TABLE invoices (id VARCHAR(20))`)
		must(t, err)
		first := startShop(t, d)
		client := &http.Client{Transport: new(http.Transport)}
		defer client.CloseIdleConnections()
		var succeeded sync.Map
		post := func(order string, body io.Reader) bool {
			answer, err := client.Post("http://"+first.address+"/"+order, "text/plain", body)
			if err != nil {
				return false
			}
			answer.Body.Close()
			succeeded.Store(order, answer.StatusCode == http.StatusOK)
			return true
		}

		// Four clients send requests until the port closes. Four more have a request that ends only then.
		var clients sync.WaitGroup
		var slow []io.Closer
		for c := range 4 {
			clients.Go(func() {
				for n := 0; n < 1000 && post(fmt.Sprint(c, "-", n), nil); n++ {
				}
			})
			body, end := io.Pipe()
			defer end.Close()
			slow = append(slow, end)
			clients.Go(func() { post(fmt.Sprint("slow-", c), body) })
		}
		await.That(t, "the service is under load", func() bool {
			return len(first.accepted()) > 50 && strings.Count(first.log.String(), "accepted slow") == len(slow)
		})
		must(t, first.Process.Signal(syscall.SIGTERM))
		await.That(t, "the port closes", func() bool {
			conn, err := net.Dial("tcp", first.address)
			return err != nil || conn.Close() != nil
		})
		for _, end := range slow {
			end.Close()
		}
		clients.Wait()
		must(t, first.Wait())
		accepted := first.accepted()
		for _, order := range accepted {
			if ok, _ := succeeded.Load(order); ok != true {
				t.Errorf("the request %s was accepted, and has failed", order)
			}
		}

		second := startShop(t, d)
		var invoices, distinct int
		await.That(t, "each accepted order has an invoice", func() bool {
			must(t, db.QueryRow(`SELECT count(*), count(DISTINCT id) FROM invoices`).Scan(&invoices, &distinct))
			return distinct >= len(accepted)
		})
		must(t, second.Process.Signal(syscall.SIGTERM))
		must(t, second.Wait())
		if invoices != len(accepted) {
			t.Errorf("%d orders were accepted, and there are %d invoices", len(accepted), invoices)
		}
	})
}
