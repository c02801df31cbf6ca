package withbrokers_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// On each database server, Check names what is missing and what to do. After that, it finds no
// problem.
func TestCheckNamesWhatIsMissingOnServers(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Apart(t).Open(t)
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := dbschema.Of(of).Migrations(dialect.SetOutbox, dialect.DefaultPrefix)
		if err != nil {
			t.Fatal(err)
		}
		text := func(topic, more string) string {
			return fmt.Sprintf("version: 1\ntransport: kafka://%s\noutboxes:\n  default: {database: main%s}\ninbox: {}\nsubscriptions:\n  %s/billing: {}\n",
				cluster.ListenAddrs()[0], more, topic)
		}
		_, wrong := examine(t, text("lost", ", prefix: shop_"), config.WithDatabase("main", db))
		configtest.WantAll(t, wrong, "config: 3 problems", `seambus.yaml:2: transport: topic "lost"`,
			fmt.Sprintf("seambus.yaml:4: outboxes.default: tables are at version 0, want %d: run seambus migrate up --dialect %s --set outbox --prefix shop_",
				len(steps), d.Name),
			"seambus.yaml:5: inbox: tables are at version 0")

		seen, wrong := examine(t, text("orders", ", migrate: true"), config.WithDatabase("main", db))
		configtest.WantAll(t, wrong, "inbox: tables") // and no error about the outbox, whose tables the program creates
		configtest.WantAll(t, fmt.Sprint(seen), fmt.Sprintf("{outboxes.default tables are at version 0, and will be migrated to %d at startup}", len(steps)))

		db = d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		seen, wrong = examine(t, text("orders", ""), config.WithDatabase("main", db))
		if wrong != "" || len(seen) != 4 {
			t.Errorf("got %v and %s, want four things in order", seen, wrong)
		}
		if err := db.PingContext(t.Context()); err != nil {
			t.Errorf("the program's database was closed: %v", err)
		}
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := in.Pause(t.Context(), inbox.Pause{Topic: "orders", Group: "billing", By: "ann", Why: "the bank is down"}); err != nil {
			t.Fatal(err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		if _, err := in.Backfill(ctx, inbox.Backfill{
			Group: "search", Topic: "orders", Progress: func(inbox.BackfillStatus) { interrupt() },
			History: func(context.Context, string, func(*message.Message, string) error) error { return nil },
		}); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		seen, _ = examine(t, text("orders", ""), config.WithDatabase("main", db))
		configtest.WantAll(t, fmt.Sprint(seen), "{inbox orders/billing is paused by ann since ", ": the bank is down}")
		if _, err := db.ExecContext(t.Context(), "DELETE FROM seambus_outbox_leases"); err != nil {
			t.Fatal(err)
		}
		db.SetMaxOpenConns(20) // otherwise the check warns
		c, err := parse(t, text("orders", ""), config.WithDatabase("main", db))
		if err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), c)
		if err != nil {
			t.Errorf("got %v, but the start repairs the table", err)
		}
		configtest.WantAll(t, fmt.Sprint(found.Warnings), "live events of orders/search wait for a backfill that began at ", "seambus.yaml:4: outboxes.default: rows that the migrations insert are missing", ": the program inserts them when it starts")
		if _, err := in.EndBackfill(t.Context(), "search", "orders"); err != nil {
			t.Fatal(err)
		}
		if _, err := outbox.New(db, memory.New()); err != nil {
			t.Fatal(err)
		}
		if found, err := config.Examine(t.Context(), c); err != nil || found.Warnings != nil {
			t.Errorf("after a start the check says %v, %v", found.Warnings, err)
		}
	})
}

// Check creates no file and no topic, even if the configuration says to create them.
func TestCheckChangesNothing(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	dir := t.TempDir()
	old := filepath.Join(dir, "old.db") // with another journal mode than a program would choose
	db, err := sql.Open("sqlite", "file:"+old)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE t (x)"); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(old)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		seen, wrong := examine(t, "version: 1\ntransport: kafka://"+cluster.ListenAddrs()[0]+"?create.partitions=2\ndatabases:\n  new: {url: \"sqlite://"+
			filepath.Join(dir, "new.db")+"\"}\n  old: {url: \"sqlite://"+old+"\"}\noutboxes: {a: {database: new}, b: {database: old}}\nsubscriptions: {orders/billing: {}}\n")
		if wrong != "" || !strings.Contains(fmt.Sprint(seen), "new.db will be created at startup") {
			t.Errorf("%v: %s", seen, wrong)
		}
	}
	after, err := os.ReadFile(old)
	if err != nil || string(before) != string(after) {
		t.Errorf("the database file was changed: %v", err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("there are %v, %v", files, err)
	}
	if topics := cluster.TopicInfo("orders"); topics != nil {
		t.Errorf("a topic was created: %v", topics)
	}
}

// Check asks all databases and the broker, even if one of them fails. The errors contain no secret.
func TestCheckReportsEveryServerThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	address := configtest.RefusingAddress(t)
	_, wrong := examine(t, unreachableServers(address), config.WithEnvironment([]string{"P=hunter2"}))
	configtest.WantAll(t, wrong, "config: 4 problems", "seambus.yaml:3: transport: kafka: no broker", "databases.pg.url: postgres://"+address+"/shop does not answer",
		"databases.my.url: mysql://"+address+"/shop does not answer", "directory /no/such/dir does not exist")
	if strings.Contains(wrong, "hunter2") {
		t.Error("a secret is printed")
	}
}

func TestCheckWarnsOfMisspeltTopics(t *testing.T) {
	t.Parallel()
	c, err := parse(t, `version: 1
transport: memory
transports: {aws: {sqs: {region: eu-west-1, endpoint: "http://`+configtest.RefusingAddress(t)+`", queues: {admision/ward: {}}}}}
subscriptions: {admissions/ward: {}}
encryption: {admission: {keys: /keys}, sick-people: {keys: /keys}}
topics: {admisions: {transport: memory}}
`)
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel() // the names need no broker
	found, _ := config.Examine(ended, c)
	configtest.WantAll(t, fmt.Sprint(found),
		`encryption.admission: is similar to the topic "admissions", which is not encrypted`,
		`encryption.sick-people no subscription has this topic`,
		`topics.admisions: "admisions" is not a known topic: did you mean "admissions"?`,
		`transports.aws: "admision" is not a known topic: did you mean "admissions"?`)
}
