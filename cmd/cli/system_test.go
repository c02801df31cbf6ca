package cli

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

const (
	producer = "outboxes: {default: {database: main}}\n"
	onLog    = "transport: sql://log?partitions=2\n"
)

func consumer(group string) string {
	return "inbox: {database: main}\nsubscriptions: {orders/" + group + ": {}}\n"
}

// landscape is a directory with the files and SQLite databases of several services.
type landscape struct {
	*testing.T
	dir   string
	flags []string // --config for each file
}

func newLandscape(t *testing.T) *landscape { return &landscape{T: t, dir: t.TempDir()} }

// write writes the file of a service with the databases main and log.
func (l *landscape) write(name, main, log, rest string) string {
	l.Helper()
	file := filepath.Join(l.dir, name+".yaml")
	succeeds(l.T, os.WriteFile(file, fmt.Appendf(nil, "version: 1\nservice: %s\ndatabases: {main: {url: %q}, log: {url: %q}}\n%s",
		name, "sqlite://"+filepath.Join(l.dir, main+".db"), "sqlite://"+filepath.Join(l.dir, log+".db"), rest), 0o600))
	l.flags = append(l.flags, "--config", file)
	return file
}

// start runs a service until the test ends. It handles orders as these groups, and publishes one if it can.
func (l *landscape) start(file string, groups ...string) {
	l.Helper()
	cfg, err := (&configFlags{file: file}).load()
	succeeds(l.T, err)
	s, err := config.Open(l.Context(), cfg)
	succeeds(l.T, err)
	l.Cleanup(func() { succeeds(l.T, s.Close()) })
	for _, group := range groups {
		bus.Handle(s.Bus(), event.NewTopic("orders", moved{}), group, func(context.Context, moved) error { return nil })
	}
	runEach(l.T, s.Bus().Run)
	await.Receive(l.T, "the bus is ready", s.Bus().Ready())
	for _, group := range groups {
		await.That(l.T, "the inbox knows the process", func() bool {
			sub := inboxstore.Subscription{Topic: "orders", Group: group}
			kind, _ := dialect.For(s.Inbox().DB())
			reported, _ := inboxstore.NewSummaries(s.Inbox().DB(), kind).Reported(l.Context(), []inboxstore.Subscription{sub})
			return len(reported[sub].Members) > 0
		})
	}
	if len(cfg.Outboxes) > 0 {
		recordOrder(l.T, s.Outbox("default"))
		await.That(l.T, "the order is published", func() bool { return s.Outbox("default").Stats().Published > 0 })
	}
}

func recordOrder(t *testing.T, box *outbox.Outbox) {
	t.Helper()
	succeeds(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, event.NewTopic("orders", moved{}), moved{}) }))
}

// recordOnly puts an order into the outbox of a file, and publishes nothing.
func recordOnly(t *testing.T, file string) {
	t.Helper()
	cfg, err := (&configFlags{file: file}).load()
	succeeds(t, err)
	db, err := cfg.Databases["main"].Open(t.Context())
	succeeds(t, err)
	defer db.Close()
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	succeeds(t, err)
	recordOrder(t, box)
}

// prints runs a command with all files, and checks its exit code and its output.
func (l *landscape) prints(command string, code int, wants ...string) string {
	l.Helper()
	var text strings.Builder
	got := run(l.Context(), append(words(command), l.flags...), &text, &text)
	out := strings.ReplaceAll(text.String(), l.dir+string(filepath.Separator), "")
	if got != code || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(out, want) }) {
		l.Fatalf("%s: exit code %d, want %d and %q in\n%s", command, got, code, wants, out)
	}
	return out
}

// compared returns the findings about the files, each with its level.
func (l *landscape) compared() (lines string) {
	var files []string
	for i := 1; i < len(l.flags); i += 2 {
		files = append(files, l.flags[i])
	}
	for _, f := range (systemFiles{files: files, timeout: 2 * time.Minute}).compare(l.Context()) {
		lines += fmt.Sprintf("%s %s: %s\n", [...]string{"unknown", "warning", "critical"}[f.Level], f.Kind, f)
	}
	return lines
}

func (l *landscape) wantFinding(prefix string) {
	l.Helper()
	if found := l.compared(); !strings.HasPrefix(found, prefix) || strings.Count(found, "\n") != min(len(prefix), 1) {
		l.Errorf("want %q, got\n%s", prefix, found)
	}
}

func (l *landscape) consolePage() string {
	l.Helper()
	ctx, stop := context.WithCancel(l.Context())
	out, ended := new(await.Buffer), make(chan int, 1)
	go func() { ended <- run(ctx, append(words("console --listen 127.0.0.1:0"), l.flags...), out, out) }()
	defer func() { stop(); <-ended }()
	await.That(l.T, "the console serves", func() bool { return serving.MatchString(out.String()) })
	var page string
	await.That(l.T, "the console has read the brokers", func() bool {
		_, page = fetch(l.T, serving.FindStringSubmatch(out.String())[1], func(r *http.Request) { r.Close = true })
		return !strings.Contains(page, "has not answered yet")
	})
	return page
}

func TestAllToolsFindAGroupWithTwoInboxes(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	l := newLandscape(t)
	const sms = onLog + "inbox: {database: main}\n" // only its code has the group
	t.Run("it runs alone, because a start beside the other service is refused", func(t *testing.T) {
		alone := &landscape{T: t, dir: l.dir}
		alone.start(alone.write("sms", "sms", "log", sms), "notify")
	})
	// An older release would run beside it. To produce the same facts, sms runs on a copy of the broker,
	// and a plain subscriber stands in for its member.
	log, err := os.ReadFile(filepath.Join(l.dir, "log.db"))
	succeeds(t, err)
	succeeds(t, os.WriteFile(filepath.Join(l.dir, "copy.db"), log, 0o600))
	l.start(l.write("mail", "mail", "log", onLog+consumer("notify")), "notify")
	l.start((&landscape{T: t, dir: l.dir}).write("sms", "sms", "copy", sms), "notify")
	member, err := openStack(t, l.write("sms", "sms", "log", sms)).Transport().Subscriber(transport.SubscriberConfig{Group: "notify"})
	succeeds(t, err)
	defer member.Close()
	messages, err := member.Subscribe(t.Context(), "orders")
	succeeds(t, err)
	go func() {
		for msg := range messages {
			msg.Ack()
		}
	}()
	l.start(l.write("shop", "shop", "log", onLog+producer))
	const finding = "mail.yaml and sms.yaml both have the subscription orders/notify and do not share an inbox"
	l.prints("check --timeout 2m", exitWrong, "wrong  "+finding, "give each service its own group", "mail.yaml: 1 problem", "sms.yaml: 1 problem", "shop.yaml: no problems")
	l.prints("check --timeout 2m --offline", exitOK)
	l.prints("status", exitWrong, finding, "critical  mail, group notify")
	l.prints("metrics", exitOK, `problem="divided"`)
	wantText(t, l.consolePage(), "Status: critical", "shares its events with another service", "do not share an inbox")
	await.That(t, "one of the services has the order", func() bool {
		code, out, _ := call(t, append([]string{"verify"}, l.flags...)...)
		return code == exitUnknown && strings.Contains(out, "also has this subscription")
	})
	out := l.prints("verify", exitUnknown, "warning: "+finding, "verify each without the other",
		"first correct the config files as described in the warnings above, or more events will be lost; could not verify")
	if rows := regexp.MustCompile(`(?m)^orders +notify .* (mail|sms)$`).FindAllString(out, -1); len(rows) != 2 {
		t.Errorf("want a row for each service in\n%s", out)
	}
}

// The old service has followed the remedy for a divided group.
func TestGroupThatHasMovedIsJudgedOnlyInItsNewService(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	t.Run("before", func(t *testing.T) {
		old := &landscape{T: t, dir: l.dir}
		old.start(old.write("mail", "mail", "log", onLog+consumer("notify")), "notify")
		old.start(old.write("shop", "shop", "log", onLog+producer))
		await.That(t, "the old service has handled an event", func() bool {
			_, out, _ := call(t, append([]string{"verify"}, old.flags...)...)
			return regexp.MustCompile(`(?m)^orders +notify +\w+ +1 `).MatchString(out)
		})
	})
	l.start(l.write("mail", "mail", "log", onLog+consumer("mail")+"retired: [orders/notify]\n"), "mail")
	l.start(l.write("sms", "sms", "log", onLog+consumer("notify")), "notify")
	l.write("shop", "shop", "log", onLog+producer)
	_, out, _ := call(t, append([]string{"verify"}, l.flags...)...)
	if rows := regexp.MustCompile(`(?m)^orders +notify .*$`).FindAllString(out, -1); len(rows) != 1 || !strings.HasSuffix(rows[0], " sms") {
		t.Errorf("want a row of the group only for sms in\n%s", out)
	}
}

func TestCheckAndStatusFindSeparateLogs(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	l.start(l.write("billing", "billing", "billing-log", onLog+consumer("billing")), "billing")
	shop := l.write("shop", "shop", "shop-log", onLog+producer)
	l.prints("check --timeout 2m", exitOK, "unknown  it is unknown who publishes to orders/billing of billing.yaml", "billing.yaml: no problems, 1 unknown")
	l.start(shop)
	wants := []string{"shop.yaml publishes orders to the log in sqlite://shop-log.db, and orders/billing of billing.yaml reads the log in sqlite://billing-log.db", "requires one database"}
	l.prints("check --timeout 2m", exitWrong, wants...)
	l.prints("status", exitWrong, wants...)
}

func TestRightSystemsKeepTheirExitCodes(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	for name, build := range map[string]func(l *landscape){
		"a web process and a worker with one inbox": func(l *landscape) {
			l.start(l.write("worker", "app", "log", onLog+producer+consumer("app")), "app")
			succeeds(l.T, os.Symlink(filepath.Join(l.dir, "app.db"), filepath.Join(l.dir, "link.db")))
			l.start(l.write("web", "link", "log", onLog+consumer("app")), "app")
		},
		"a producer whose file is not given": func(l *landscape) {
			l.start(l.write("billing", "billing", "log", onLog+consumer("billing")), "billing")
			l.start(l.write("mail", "mail", "log", onLog+consumer("mail")), "mail")
		},
		"the same names on separate brokers": func(l *landscape) {
			for _, place := range []string{"east", "west"} {
				l.start(l.write("billing-"+place, "billing-"+place, place, onLog+consumer("billing")), "billing")
				l.start(l.write("shop-"+place, "shop-"+place, place, onLog+producer))
			}
		},
		"a service with two brokers": func(l *landscape) {
			l.start(l.write("billing", "billing", "log", onLog+consumer("billing")), "billing")
			l.start(l.write("shop", "shop", "log", "transport: memory\ntransports: {shared: \"sql://log\"}\ntopics: {orders: {transport: shared}}\n"+producer))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLandscape(t)
			build(l)
			l.wantFinding("")
			l.prints("check --timeout 2m", exitOK)
			l.prints("status", exitOK)
		})
	}
}

func TestWhatCannotBeComparedKeepsTheExitCode(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	l.start(l.write("billing", "billing", "billing-log", onLog+consumer("billing")), "billing")
	l.start(l.write("shop", "shop", "shop-log", onLog+producer+consumer("billing")), "billing")
	l.prints("status", exitOK, "not compared: shop.yaml publishes orders")
	l.prints("check --timeout 2m --json", exitOK, `"unknown"`)
}

func kafkaWithID(t *testing.T, id string) string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.ClusterID(id))
	succeeds(t, err)
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

func TestEachStepOfAChangeOfBrokerHasNoFinding(t *testing.T) {
	t.Parallel()
	both := onLog + fmt.Sprintf("transports: {kafka: \"kafka://%s\"}\n", kafkaWithID(t, "new"))
	steps := []string{onLog, both + "topics: {orders: {transport: kafka, from: sql}}\n", both + "topics: {orders: {transport: kafka}}\n"}
	l := newLandscape(t)
	recordOnly(t, l.write("shop", "shop", "log", onLog+producer))
	for i, shop := range steps {
		for j, billing := range steps {
			l.flags = nil
			l.write("shop", "shop", "log", shop+producer)
			l.write("billing", "billing", "log", billing+consumer("billing"))
			if skipped := i+j == 2 && i != j; skipped {
				l.wantFinding("critical unfed")
			} else {
				l.wantFinding("")
			}
		}
	}
}

func TestKafkaClustersAreKnownByTheirIDs(t *testing.T) {
	t.Parallel()
	east, west := kafkaWithID(t, "east"), kafkaWithID(t, "west")
	for address, want := range map[string]string{
		"kafka://" + strings.Replace(east, "127.0.0.1", "localhost", 1): "critical divided",
		"watermill-kafka://" + east:                                     "critical divided",
		"kafka://" + west:                                               "",
	} {
		l := newLandscape(t)
		l.write("mail", "mail", "log", "transport: kafka://"+east+"\n"+consumer("notify"))
		l.write("sms", "sms", "log", "transport: "+address+"\n"+consumer("notify"))
		l.wantFinding(want)
	}
}

func TestEachBrokerTellsWhoItIs(t *testing.T) {
	prefix := regexp.MustCompile(`prefix=n`)
	onEachBroker(t, func(t *testing.T, broker, text string) {
		line := regexp.MustCompile(`transport: .*\n`).FindString(text)
		elsewhere := prefix.ReplaceAllString(line, "prefix=other-n")
		write := (*landscape).write
		if broker == "watermill-sql" {
			write = func(l *landscape, name, main, log, rest string) string {
				file := l.write(name, main, log, rest)
				content, err := os.ReadFile(file)
				succeeds(t, err)
				server := regexp.MustCompile(`"\$\{env:\w+}"`).FindString(text)
				succeeds(t, os.WriteFile(file, regexp.MustCompile(`"[^"]*log.db"`).ReplaceAllLiteral(content, []byte(server)), 0o600))
				return file
			}
			line = "transport: watermill-sql://log\n"
			elsewhere = "transport: watermill-sql://log?topics.orders=other\n"
		}
		line, elsewhere = withQueues(broker, line, "orders/billing"), withQueues(broker, elsewhere, "orders/mail")
		for _, c := range []struct{ second, want string }{
			{"", ""}, {line + consumer("billing"), "critical divided"}, {elsewhere + consumer("mail"), "critical unfed"},
		} {
			l := newLandscape(t)
			billing := write(l, "billing", "billing", "log", line+consumer("billing"))
			printsAll(t, exitOK, []string{"create", "--config", billing}, "change")
			recordOnly(t, write(l, "shop", "shop", "log", line+producer))
			if c.second != "" {
				printsAll(t, exitOK, []string{"create", "--config", write(l, "second", "second", "log", c.second)}, "change")
			}
			l.wantFinding(c.want)
		}
	})
}

func TestCheckFindsEventsForATopicWithoutAQueue(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	l := newLandscape(t)
	line := fmt.Sprintf("transport: sqs://eu-west-1?endpoint=%s&prefix=q%x-\n", untilCleanup(t, sqsEndpoint(t)), rand.Uint32())
	shop := l.write("shop", "shop", "log", withQueues("sqs", line, "payments/shop")+producer+"inbox: {database: main}\nsubscriptions: {payments/shop: {}}\n")
	l.prints("create", exitOK)
	l.prints("check --timeout 2m", exitOK, `the outbox can publish only to the topics ["payments"]`)
	recordOnly(t, shop)
	l.prints("check --timeout 2m", exitWrong, `events of topic "orders" wait in the outbox default: sqs: no queue is known for topic "orders"`)
	l.write("billing", "billing", "log", withQueues("sqs", line, "orders/billing")+consumer("billing"))
	l.prints("create", exitOK)
	l.prints("check --timeout 2m", exitWrong, "shop.yaml publishes orders to no queue", "add orders/billing to the queues of the transport in shop.yaml")
}

func TestOneInboxBehindAPoolerAndTooManyConnections(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	direct, pooled := dialecttest.PgBouncer(t)
	var limit int
	succeeds(t, direct.Open(t).QueryRow(`SELECT CAST(current_setting('max_connections') AS integer)`).Scan(&limit))
	file := func(d dialecttest.Database, size int) []string {
		return []string{"--config", writeConfig(t, fmt.Sprintf("version: 1\n%sdatabases: {log: {url: \"${env:%s}\", max_open: %d}}\ninbox: {}\nsubscriptions: {orders/app: {}}\n",
			onLog, newVariable(t, d.DSN), size))}
	}
	l := newLandscape(t)
	printsAll(t, exitOK, append(words("migrate up"), file(direct, 20)...), "inbox")
	l.flags = append(file(direct, 20), file(pooled, 20)...)
	l.wantFinding("")
	l.flags = append(file(direct, limit*2/5), file(pooled, limit*2/5)...)
	l.wantFinding("unknown connections")
	l.flags = append(file(direct, limit*2/5), file(direct, limit*2/5)...)
	l.prints("check --timeout 2m", exitOK, "warn   the server allows", fmt.Sprintf("one process of each service may use %d", 2*(limit*2/5)))
}

func TestAllToolsWarnOfAScheduleThatHasRunInTheFuture(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	l.start(l.write("shop", "shop", "log", onLog+producer+consumer("billing")), "billing")
	db, err := sql.Open("sqlite", filepath.Join(l.dir, "shop.db")+"?_pragma=busy_timeout(120000)&_txlock=immediate")
	succeeds(t, err)
	defer db.Close()
	kind, _ := dialect.For(db)
	succeeds(t, dbschema.Of(kind).Migrate(t.Context(), db, dialect.SetRecurring))
	for name, last := range map[string]int64{"right": time.Now().Unix(), "tick": time.Now().Add(8 * time.Hour).Unix()} {
		_, err = db.Exec(`INSERT INTO seambus_outbox_recurring VALUES ('shop', ?, '@hourly UTC', ?, ?, ?)`, name, last, last, last+3600)
		succeeds(t, err)
	}
	for _, out := range []string{l.prints("check --timeout 2m", exitOK, "'tick'"), l.prints("status", exitOK, "'tick'"), l.consolePage()} {
		if strings.Count(out, "records nothing until") != 1 {
			t.Errorf("want one warning in\n%s", out)
		}
	}
}

func TestStatusNamesASkippedStepOfAChangeOfBroker(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	both := onLog + consumer("billing") + fmt.Sprintf("transports: {kafka: 'kafka://%s'}\n", kafkaWithID(t, "new"))
	l.start(l.write("billing", "billing", "log", both+"topics: {orders: {transport: sql}}"), "billing")
	l.prints("status", exitOK)
	file := l.write("billing", "billing", "log", both+"topics: {orders: {transport: kafka}}")
	db, err := sql.Open("sqlite", filepath.Join(l.dir, "billing.db"))
	succeeds(t, err)
	defer db.Close()
	await.Success(t, "the group has stored its transport", func() error { return db.QueryRow("SELECT topic FROM seambus_routes").Scan(new(string)) })
	printsAll(t, exitWrong, []string{"status", "--config", file}, "Events may be waiting on another broker", "transport: kafka, from: sql")
}

func TestStatusNamesAGroupWhoseFileHasOnlyADroppedBroker(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	const moved = `{"transport": "kafka", "from": "sql"}`
	const dropped = `{"transport": "kafka"}`
	for name, c := range map[string]struct {
		progress, plan      string
		noRows, otherIsDown bool
		lacks               bool
	}{
		"the producer uses both":              {progress: moved, plan: moved},
		"the producer has dropped":            {progress: moved, plan: dropped, lacks: true},
		"it has dropped, and has no rows":     {progress: moved, plan: `{"transport": "kafka", "change": {"follows": true}}`, noRows: true, lacks: true},
		"the outbox never had the topic":      {progress: moved, plan: dropped, noRows: true},
		"the group has seen that":             {progress: `{"transport": "kafka", "from": "sql", "dropped": true}`, plan: moved, lacks: true},
		"another outbox is down":              {progress: moved, plan: moved, otherIsDown: true},
		"it has dropped, and another is down": {progress: moved, plan: dropped, otherIsDown: true, lacks: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLandscape(t)
			code := map[bool]int{false: exitOK, true: exitUnknown}[c.lacks]
			if c.otherIsDown {
				l.write("mail", "missing", "log", onLog+producer)
				code = exitWrong
			}
			l.start(l.write("shop", "shop", "log", onLog+producer+consumer("billing")), "billing")
			db, err := sql.Open("sqlite", filepath.Join(l.dir, "shop.db")+"?_pragma=busy_timeout(120000)")
			succeeds(t, err)
			defer db.Close()
			_, err = db.Exec(`INSERT INTO seambus_routes (topic, grp, progress, revision) VALUES ('orders', 'billing', ?, 1)`, c.progress)
			succeeds(t, err)
			_, err = db.Exec(`INSERT INTO seambus_outbox_routes (topic, token, plan) VALUES ('orders', 0, ?)`, c.plan)
			succeeds(t, err)
			if c.noRows {
				_, err = db.Exec(`UPDATE seambus_outbox SET topic = 'bills'`)
				succeeds(t, err)
			}
			if c.lacks {
				l.prints("status", code, "a producer no longer publishes to sql", "transport: kafka, from: sql")
			} else if out := l.prints("status", code); strings.Contains(out, "another broker") {
				t.Errorf("the status doubts the group:\n%s", out)
			}
		})
	}
}
