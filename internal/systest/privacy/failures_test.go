package privacy_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

var plain = event.NewTopic("customers", moved{})

func encrypted(t *testing.T) *event.Topic {
	return plain.WithEncryption(event.KeyFiles(saveKey(t, t.TempDir())))
}

func succeed(context.Context, moved) error { return nil }

func TestMissingKeyIsAnOutage(t *testing.T) {
	for _, style := range []string{"Handle", "Each"} {
		for _, configured := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				k := bustest.New(t, bustest.WithBus(bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})))
				dir, producer, consumer := t.TempDir(), encrypted(t), plain
				if configured {
					consumer = plain.WithEncryption(event.KeyFiles(dir))
				}
				register(k.Bus(), consumer, style, succeed)
				k.Start()
				for i := range 20 {
					k.Record(producer, move(fmt.Sprint(i)))
				}
				await.Virtual(time.Minute)
				k.DeadLettered().Want(0)
				k.Handled().Want(0)
				if health := fmt.Sprint(k.Bus().Health(t.Context())); !strings.Contains(health, `without using up their retries: event: decrypt with key "first"`) {
					t.Error(health)
				}
				if configured {
					saveKey(t, dir)
					k.Settle()
					k.Handled().Want(20)
				}
			})
		}
	}
}

func TestChangedCiphertextIsADeadLetterAndPlainEventsAreHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log text
		k, topic := bustest.New(t, bustest.WithBus(bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))), encrypted(t)
		register(k.Bus(), topic, "Each", succeed)
		k.Start()
		env := must(topic.Encode(t.Context(), move("changed")))
		env.Data[len(env.Data)-20]++
		check(t, k.Transport().Publisher().Publish(topic.Name(), env.Message()))
		k.Publish(plain, move("old"), move("older"))
		k.Publish(topic, move("new"))
		k.Settle()
		k.Handled().Want(3)
		for _, e := range k.DeadLettered().WantIDs("changed").All() {
			if e.Attempt != 1 || !strings.HasSuffix(e.Err.Error(), "was changed") {
				t.Error(e)
			}
		}
		if strings.Count(log.String(), "unencrypted event on an encrypted topic") != 1 {
			t.Error(&log)
		}
	})
}

func TestDeadLettersOnTheBrokerSayOnlyWhatIsHarmless(t *testing.T) {
	for want, fail := range map[string]func() error{
		"no stock (text hidden":              func() error { return fmt.Errorf("%s: %w", marker, event.Disclose(errors.New("no stock"))) },
		"panic at privacy/failures_test.go:": func() error { panic(marker) },
		"*fs.PathError":                      func() error { _, err := os.Stat(marker); return err },
		"context deadline exceeded":          func() error { return fmt.Errorf("%s: %w", marker, context.DeadlineExceeded) },
		"Error 1062 (23000)":                 func() error { return errors.New("Error 1062 (23000): Duplicate entry " + marker) },
		"*middleware.ExhaustedError":         func() error { return &middleware.ExhaustedError{Attempts: 1, Err: errors.New(marker)} },
		"(text hidden":                       func() error { return fmt.Errorf("all: %w", bus.BatchError{0: errors.New(marker)}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			k, topic := bustest.New(t, bustest.WithoutInbox()), encrypted(t)
			bus.Handle(k.Bus(), topic, "mail", func(context.Context, moved) error { return fail() }, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}))
			k.Start()
			k.Publish(topic, move("1"))
			k.Settle()
			for _, e := range k.DeadLettered().Want(1).All() {
				if !strings.HasPrefix(e.Err.Error(), want) || strings.Contains(e.Err.Error()+string(e.Data), marker) {
					t.Errorf("%v, want %s", e, want)
				}
			}
		})
	}
}

func TestErrorOfACommitIsHiddenAndPgxRecordsCiphertext(t *testing.T) {
	t.Parallel()
	d, ctx := dialecttest.Postgres(t), t.Context()
	s := newStage(t, d.Open(t), "memory", true)
	must(s.db.Exec(`CREATE TABLE streets (name text);
		CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'unknown: %', NEW.name; END $$;
		CREATE CONSTRAINT TRIGGER late AFTER INSERT ON streets INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse()`))
	register(s.Bus(), s.topic, "Handle", func(ctx context.Context, e moved) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO streets VALUES ($1)`, e.Street)
		return err
	})
	start(t, s.Bus())
	conn, box := must(pgx.Connect(ctx, d.DSN)), s.Outbox("main")
	defer conn.Close(ctx)
	check(t, pgxoutbox.InTx(ctx, box, conn, func(tx pgx.Tx) error { return box.Record(ctx, pgxoutbox.Tx(tx), s.topic, move("1")) }))
	s.awaitParked(map[string]string{"1": "dead"})
	if found, log := dialecttest.Search(t, s.db, marker), s.log.String(); found != nil || strings.Contains(log, marker) || !strings.Contains(log, "SQLSTATE P0001") {
		t.Error(found, log)
	}
}

func TestRawHandlerGetsPlaintextAndItsDeadLetterDoesNot(t *testing.T) {
	db, topic := dialecttest.SQLite(t).Open(t), encrypted(t)
	in := must(inbox.New(db))
	var got string
	raw := middleware.Decrypt(topic.Keys(), func(msg *message.Message) error {
		got = string(msg.Payload)
		panic(event.Permanent(errors.New(got)))
	})
	h := middleware.DeadLetter(in)(in.Middleware("mail")(func(msg *message.Message) ([]*message.Message, error) { return nil, raw(msg) }))
	msg := must(topic.Encode(t.Context(), move("1"))).Message()
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: topic.Name(), Group: "mail"}))
	must(h(msg))
	letters := must(in.Parked(t.Context(), inbox.Filter{}))
	if found := dialecttest.Search(t, db, marker); found != nil || len(letters) != 1 || !strings.Contains(got, marker) {
		t.Error(found, letters, got)
	}
}

func TestSizeLimitsCountTheCiphertext(t *testing.T) {
	e, ctx := moved{ID: "1", Street: strings.Repeat("x", 2000)}, t.Context()
	limit := transport.Limits{}.Bytes(must(plain.Encode(ctx, e)).Message()) + 60
	for topic, want := range map[*event.Topic]error{plain: nil, encrypted(t): transport.ErrTooLarge} {
		k := bustest.New(t, bustest.WithTransport(memory.WithLimits(transport.Limits{MessageBytes: limit})))
		recorded := k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, topic, e) })
		if published := k.Bus().Publish(ctx, topic, e); !errors.Is(recorded, want) || !errors.Is(published, want) {
			t.Errorf("Record: %v, Publish: %v, want %v", recorded, published, want)
		}
		b := must(bus.New(k.Transport(), bus.WithLargestEvent(2100)))
		register(b, topic, "Handle", succeed)
		check(t, b.Shutdown(ctx))
		if err := b.Run(ctx); errors.Is(err, bus.ErrConfig) != (want != nil) {
			t.Errorf("Run: %v, want a limit like %v", err, want)
		}
	}
}

func TestRelayNeedsNoKeysAndRecordDoes(t *testing.T) {
	db, ctx := dialecttest.SQLite(t).Open(t), t.Context()
	file := fmt.Sprintf("version: 1\ninbox: none\ntransport: %s\noutboxes: {main: {require_tx: true}}\nencryption: {customers: {keys: %q}}", onSQL, filepath.Join(t.TempDir(), "missing"))
	cfg := must(config.Parse("seambus.yaml", []byte(file), config.WithDatabase("main", db), config.WithDrivers(sqllog.Driver)))
	stack := must(config.Open(ctx, cfg))
	t.Cleanup(func() { stack.Close() })
	if found, err := config.Examine(ctx, cfg); err != nil || !strings.Contains(fmt.Sprint(found.Warnings), "cannot be read here") {
		t.Error(found, err)
	}
	box := stack.Outbox("main")
	if err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, plain, move("1")) }); !errors.Is(err, event.ErrUnavailable) {
		t.Error("Record without a key:", err)
	}
	if err := box.Record(ctx, db, plain, move("1")); !errors.Is(err, outbox.ErrNoTx) {
		t.Error("Record without a transaction:", err)
	}
	producer := must(outbox.New(db, stack.Transport()))
	check(t, producer.InTx(ctx, func(tx *sql.Tx) error { return producer.Record(ctx, tx, encrypted(t), move("2")) }))
	start(t, stack.Bus())
	operator := must(outbox.NewOperator(db))
	await.That(t, "the event is published", func() bool { return len(must(operator.Rows(ctx, outbox.Filter{State: "published"}))) == 1 })
}

func TestMistakesInTheSettingsAreNamed(t *testing.T) {
	const head = "version: 1\ntransport: memory\n"
	key := strings.Repeat("a7", 32)
	_, err := config.Parse("seambus.yaml", []byte(head+"encryption: {Orders: {keys: x}, a: {}, b: {keys: "+key+"}, c: {keys: ''}, d: }"))
	for _, want := range []string{"encryption.Orders", "encryption.a.keys", "encryption.b.keys", "encryption.c.keys", "encryption.d"} {
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, key) {
			t.Errorf("%s, want %s", got, want)
		}
	}
	cfg := must(config.Parse("seambus.yaml", []byte(head+"subscriptions: {orders/mail: {}}\nencryption: {order: {keys: x}}")))
	if found, err := config.Examine(t.Context(), cfg, memory.Driver); !strings.Contains(fmt.Sprint(found.Warnings), `"orders", which is not encrypted`) {
		t.Error(found, err)
	}
	_, ofBus := bus.New(nil, bus.WithEncryption("a", nil))
	_, ofInbox := inbox.New(dialecttest.SQLite(t).Open(t), inbox.WithEncryption("a", nil))
	for _, err := range []error{ofBus, ofInbox, private.Of((*outbox.Outbox)(nil)).CheckOptions(outbox.WithEncryption("a", nil))} {
		if !strings.Contains(fmt.Sprint(err), `the keys of topic "a" are nil`) {
			t.Error(err)
		}
	}
}
