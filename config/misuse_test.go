package config_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport/sqllog"
)

func logTo(log *await.Buffer) config.Option {
	return config.WithLogger(slog.New(slog.NewTextHandler(log, nil)))
}

func TestAGetterLogsAnUnknownNameOnce(t *testing.T) {
	t.Parallel()
	log := new(await.Buffer)
	s := configtest.Open(t, "version: 1\ntransport: memory\noutboxes: {default: {}}\n", logTo(log), config.WithDatabase("main", dialecttest.SQLite(t).Open(t)))
	if s.Outbox("default") == nil || s.Outbox("") == nil || s.DB("main") == nil || strings.Contains(log.String(), "program requested") {
		t.Fatalf("a right name fails: %s", log)
	}
	for range 2 {
		if s.Outbox("main") != nil || s.DB("default") != nil || s.Inbox() != nil {
			t.Fatal("a wrong name does not return nil")
		}
	}
	configtest.WantAll(t, log.String(), `key=outboxes name=main remedy="use one of [\"default\"]"`,
		`key=databases name=default remedy="use one of [\"main\"]"`, "add the inbox setting")
	if n := strings.Count(log.String(), "program requested"); n != 3 {
		t.Errorf("%d lines, want 3: %s", n, log)
	}
}

// The test finds the methods itself, so it also covers a new one.
func TestEachMethodOfANilOutboxOrInboxSaysWhatToDo(t *testing.T) {
	t.Parallel()
	for want, part := range map[string]any{"under the key outboxes": (*outbox.Outbox)(nil), "add the key inbox": (*inbox.Inbox)(nil)} {
		for method, call := range reflect.ValueOf(part).Methods() {
			_, promoted := reflect.TypeFor[*inbox.Operator]().MethodByName(method.Name)
			if _, isInbox := part.(*inbox.Inbox); isInbox && (promoted || method.Name == "Hold") {
				continue // Go panics before it calls a promoted method, and the result of Hold has the error
			}
			returnsError := call.Type().NumOut() > 0 && call.Type().Out(call.Type().NumOut()-1) == reflect.TypeFor[error]()
			got, panicked := callWithZeros(call)
			if !strings.Contains(got, want) || panicked == returnsError {
				t.Errorf("%T.%s gives %q (panic: %v), want %q", part, method.Name, got, panicked, want)
			}
		}
	}
}

// callWithZeros returns the last result of a function, or its panic.
func callWithZeros(fn reflect.Value) (text string, panicked bool) {
	defer func() {
		if v := recover(); v != nil {
			text, panicked = fmt.Sprint(v), true
		}
	}()
	var args []reflect.Value
	for in := range fn.Type().Ins() {
		arg := reflect.Zero(in)
		if in == reflect.TypeFor[context.Context]() {
			arg = reflect.ValueOf(context.Background())
		}
		args = append(args, arg)
	}
	if fn.Type().IsVariadic() {
		args = args[:len(args)-1]
	}
	for _, result := range fn.Call(args) {
		text = fmt.Sprint(result)
	}
	return text, false
}

func errorOf[T any](_ T, err error) error { return err }

func TestFunctionsExplainTheNilOfAGetter(t *testing.T) {
	t.Parallel()
	s, ctx, topic := configtest.Open(t, configtest.File(t, "memory")), t.Context(), configtest.Orders()
	box, noBox, noDB, noPool := s.Outbox("default"), s.Outbox("main"), s.DB("default"), pgxdb.Pool(s.DB("main"))
	var noInbox *inbox.Inbox
	nothing := func(pgx.Tx) error { return nil }
	_, _, readErr := saga.Saga[struct{}]{}.Read(ctx, noDB, "1")
	for want, errs := range map[string][]error{
		"under the key outboxes": {
			pgxoutbox.InTx(ctx, noBox, noPool, nothing), pgxoutbox.Send(ctx, noBox, noPool, new(pgx.Batch)),
			errorOf(bus.New(s.Transport(), bus.WithOutbox(noBox))), saga.Saga[struct{}]{}.Register(s.Bus(), noBox),
		},
		"add the key inbox": {errorOf(bus.New(s.Transport(), bus.WithInbox(noInbox))), noInbox.Hold().Put(ctx, new(event.DeadLetter))},
		"under the key databases": {
			errorOf(outbox.New(noDB, s.Transport())), errorOf(outbox.NewOperator(noDB)), errorOf(inbox.New(noDB)), readErr,
			errorOf(sqllog.New(ctx, noDB)), errorOf(private.Of((*sqllog.Transport)(nil)).Groups(ctx, noDB)), private.Of((*sqllog.Transport)(nil)).RemoveTopic(ctx, noDB, "orders"),
			box.Record(ctx, noDB, topic, configtest.Placed{}), errorOf(box.Cancel(ctx, noDB, topic, "1")),
		},
		"pass pgxdb.WithPools()": {
			pgxoutbox.InTx(ctx, box, noPool, nothing), pgxoutbox.Send(ctx, box, noPool, new(pgx.Batch)),
			box.Record(ctx, pgxoutbox.Tx(noPool), topic, configtest.Placed{}),
		},
	} {
		for i, err := range errs {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("call %d gives %v, want %q", i+1, err, want)
			}
		}
	}
}

func TestCodeThatEndsTheTransactionItselfIsToldSo(t *testing.T) {
	t.Parallel()
	try := func(t *testing.T, s *config.Stack) {
		t.Helper()
		for name, end := range map[string]func(*sql.Tx) error{
			"commit": (*sql.Tx).Commit, "rollback": (*sql.Tx).Rollback,
			"both": func(tx *sql.Tx) error { return errors.Join(tx.Commit(), tx.Rollback()) },
		} {
			handle := s.Inbox().MiddlewareAs("orders", "g")(func(m *message.Message) ([]*message.Message, error) { return nil, end(inbox.Tx(m.Context())) })
			msg := (&event.Envelope{ID: name, Source: "shop", Type: "order.placed", Data: []byte("{}")}).Message()
			msg.SetContext(t.Context())
			_, err := handle(msg)
			if !errors.Is(err, sql.ErrTxDone) || !strings.Contains(err.Error(), "Commit or Rollback on inbox.Tx") {
				t.Errorf("%s in a handler: %v", name, err)
			}
		}
		configtest.WantAll(t, fmt.Sprint(s.Outbox("").InTx(t.Context(), (*sql.Tx).Commit)), "InTx has called Commit or Rollback: remove that call")
	}
	const parts = "version: 1\ntransport: memory\ninbox: {migrate: true}\noutboxes: {default: {migrate: true}}\n"
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		try(t, configtest.Open(t, parts, config.WithDatabase("main", d.Open(t))))
		if d.Name != dialect.Postgres {
			return
		}
		s := configtest.Open(t, parts+"databases: {main: {url: '${env:URL}'}}\n", pgxdb.WithPools(), config.WithEnvironment([]string{"URL=" + d.DSN}))
		_, err := s.DB("main").ExecContext(t.Context(), "DELETE FROM seambus_inbox")
		noError(t, err)
		try(t, s)
		err = pgxoutbox.InTx(t.Context(), s.Outbox(""), pgxdb.Pool(s.DB("main")), func(tx pgx.Tx) error { return tx.Commit(t.Context()) })
		configtest.WantAll(t, fmt.Sprint(err), "InTx has called Commit or Rollback: remove that call")
	})
}

func TestAWrongScheduleIsRefusedBeforeTheBusStarts(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		cases := map[string]string{"0 25 * * *": `schedule "report": `}
		if d.Name != dialect.SQLite { // there the start creates the table
			cases["@daily"] = "add `report: {}` under the key schedules"
		}
		for rule, want := range cases {
			for _, relay := range []string{"true", "false"} {
				log := new(await.Buffer)
				s := configtest.Open(t, "version: 1\ntransport: memory\noutboxes: {default: {relay: "+relay+"}}\n", logTo(log), config.WithDatabase("main", db))
				s.Outbox("").Every("report", rule, time.UTC, configtest.Orders(), func(time.Time) event.Event { return configtest.Placed{} })
				configtest.WantAll(t, fmt.Sprint(s.Run(t.Context())), want)
				select {
				case <-s.Bus().Ready():
					t.Errorf("with %q the bus has become ready", rule)
				default:
				}
				if strings.Contains(log.String(), "bus started") {
					t.Errorf("with %q the log is %s", rule, log)
				}
			}
		}
	})
}

func TestAnInvalidTopicPointsToTheKeyTopics(t *testing.T) {
	t.Parallel()
	configtest.WantAll(t, fmt.Sprint(errorOf(event.TryTopic("Ticket.Sales", configtest.Placed{}))),
		`topic "Ticket.Sales"`, `such as "ticket-sales"`, `transport.kafka.topics: {ticket-sales: "Ticket.Sales"}`)
	for _, line := range []string{"subscriptions: {ticket.sales/g: {}}", "watch: [ticket.sales]"} {
		configtest.WantAll(t, fmt.Sprint(errorOf(configtest.Parse(t, "version: 1\ntransport: memory\n"+line))), "set the transport's topics setting")
	}
}
