package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqllog"
)

// This file checks the example itself. Leave it out when you copy the service.

const page = "../../docs/guide/production.md"

func TestProgramAnswersAsItsReadmeSays(t *testing.T) {
	testlevel.Central(t)
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
	if _, err := db.Exec(schema); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DATABASE_URL", d.DSN)
	log := new(await.Buffer)
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, "127.0.0.1:0") }()
	defer func() {
		stop()
		if err := <-ended; err != nil || t.Failed() {
			t.Errorf("%v\n%s", err, log)
		}
	}()
	var address []string
	await.That(t, "the service listens", func() bool {
		address = regexp.MustCompile(`address=(\S+)\n`).FindStringSubmatch(log.String())
		return address != nil || len(ended) > 0
	})
	if address == nil {
		return
	}
	ask := func(method, path, body string) string {
		request, err := http.NewRequest(method, "http://"+address[1]+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return answer.Status + " " + string(text)
	}
	for body, want := range map[string]string{`{"cents": 990}`: "201", `{"cents": -1}`: "400", `cents`: "400"} {
		if got := ask(http.MethodPost, "/orders", body); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
	handled := func() string {
		return doctest.Lines(ask(http.MethodGet, "/metrics", ""), `seambus_bus_events_total.*"order.placed".*"handled"`)
	}
	await.Success(t, "the invoice is written and counted", func() error {
		var cents int64
		if err := db.QueryRow(`SELECT sum(cents) FROM invoices`).Scan(&cents); err != nil {
			return err
		}
		if line := handled(); cents != 990 || !strings.HasSuffix(line, " 1") {
			return fmt.Errorf("%d cents, and the metric is %q", cents, line)
		}
		return nil
	})
	doctest.Outputs(t, page, handled())
}

func TestGuideShowsThisService(t *testing.T) {
	doctest.Same(t, 2, page, "main.go", "shop.go", "seambus.yaml", "testdata/shared.yaml")
}

func TestGuideShowsAValidFileForASharedTransport(t *testing.T) {
	t.Setenv("DATABASE_URL", "postgres://shop@127.0.0.1/shop")
	t.Setenv("EVENTS_URL", "postgres://shop@127.0.0.1/events")
	if _, err := config.Load("testdata/shared.yaml", config.WithDrivers(sqllog.Driver)); err != nil {
		t.Fatal(err)
	}
}

func TestGlueHasAtMost25Lines(t *testing.T) {
	text, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	afterImports := strings.TrimSpace(string(text[file.Decls[0].(*ast.GenDecl).End():]))
	if lines := strings.Count(afterImports, "\n") + 1; lines > 25 {
		t.Errorf("main.go has %d lines after its imports", lines)
	}
}
