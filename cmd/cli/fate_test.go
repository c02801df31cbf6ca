package cli

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqllog"
)

// These statements change the tables of a [fateCase]. @hour is an hour in microseconds.
const (
	publishedRow = `INSERT INTO seambus_outbox (seq, event_id, source, topic, type, partition_key, state, shard, created_at, published_at)
VALUES (1, 'e', 'shop', '@topic', 'due', 'k', 3, 0, @now - @hour, @now - @hour);`
	scheduledRow = `INSERT INTO seambus_outbox_scheduled (event_id, source, topic, type, partition_key, payload, created_at, due_at)
VALUES ('e', 'shop', '@topic', 'due', 'k', x'7b7d', @now, @now + @hour);`
	handledID = `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
VALUES ('@group', 'shop', 'e', '@topic', 'k', @now);`
	deadLetterRow = `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid,
  payload, metadata, state, attempts, class, reason, parked_at)
VALUES ('@group', '@topic', 'k', 'shop', 'e', 'due', 'h', 'e', x'7b7d', '{}', 'dead', 1, 'permanent', 'no', @now);`
)

// fateCase is an event in one state, and what each command says about it.
type fateCase struct {
	state  fate.State
	tables string
	// trace says unknown if only the broker, or the group's other events, can tell.
	needsVerify bool
	verify      string // a part of the JSON
	verifyExit  int
	kept        bool   // by erase
	status      string // the only problem with events, if there is one
	swap        string
}

const (
	swapFinished   = "has finished the earlier events"
	swapUnfinished = "has not finished 1 events"
)

var fateCases = []fateCase{
	{state: fate.NotDue, tables: scheduledRow, verify: `"status": "complete"`, kept: true, swap: swapFinished},
	{
		state: fate.Unpublished, tables: publishedRow + `UPDATE seambus_outbox SET state = 0, published_at = NULL`,
		verify: `"on_its_way": 1`, kept: true, status: "Events are not being published", swap: swapUnfinished,
	},
	{state: fate.OnItsWay, tables: publishedRow, needsVerify: true, verify: `"on_its_way": 1`, kept: true, swap: swapUnfinished},
	{state: fate.Applied, tables: publishedRow + handledID, verify: `"applied": 1`, swap: swapFinished},
	{
		state: fate.Ignored, tables: publishedRow + `UPDATE seambus_retentions SET types = '{"ignored":{"due":true}}'`,
		verify: `"ignored": 1`, swap: swapFinished,
	},
	{state: fate.Stored, tables: publishedRow + deadLetterRow, verify: `"dead": 1`, kept: true, status: "Redrive or discard the dead letters", swap: swapFinished},
	{
		state: fate.Discarded, tables: publishedRow + deadLetterRow + `UPDATE seambus_parked SET state = 'discarded'`,
		verify: `"discarded": 1`, swap: swapFinished,
	},
	{
		state: fate.Erased, tables: publishedRow + `UPDATE seambus_outbox SET state = 4, error_class = 'erased', last_error = 'discarded'`,
		verify: `"discarded": 1`, swap: swapFinished,
	},
	{
		state: fate.IDDeleted, tables: publishedRow + `UPDATE seambus_retentions SET ids = 1000 * @hour / 2`,
		verify: "its ID may have been deleted", verifyExit: exitUnknown, swap: "its ID may have been deleted",
	},
	{
		state: fate.BeforeGroup, tables: publishedRow + `UPDATE seambus_retentions SET began_at = @now`, needsVerify: true,
		verify: "before the group began", verifyExit: exitUnknown, swap: "before the group began",
	},
	{state: fate.Retired, tables: publishedRow, verify: `"groups": []`, verifyExit: exitUnknown, swap: "no group of topic"},
	{state: fate.Missing, tables: publishedRow, needsVerify: true, verify: `"missing": 1`, verifyExit: exitBroken, kept: true, swap: swapUnfinished},
	{ // the group has got an earlier event, so the broker served it before its first start
		state: fate.Missing, needsVerify: true, verify: `"missing": 1`, verifyExit: exitBroken, kept: true, swap: swapUnfinished,
		tables: strings.NewReplacer("'e'", "'d'", "'k'", "'j'", "@hour", "2 * @hour").Replace(publishedRow+handledID) +
			strings.Replace(publishedRow, "(1,", "(2,", 1) + `UPDATE seambus_retentions SET began_at = @now`,
	},
	{
		state: fate.Unknown, tables: publishedRow + `INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id)
VALUES (@now, 'ada', 'test', 'forget', '@group', '', 'k', '', '')`,
		verify: "deleted IDs", verifyExit: exitUnknown, kept: true, swap: "deleted IDs",
	},
}

func TestAllCommandsAgreeOnEachStateOfAnEvent(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	empty := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
	for topic, group := range map[string]string{"orders": "billing", "checkout-deadlines": "checkout"} {
		for i, c := range fateCases {
			t.Run(fmt.Sprint(topic, "/", i, "_", c.state), func(t *testing.T) {
				t.Parallel()
				r := &runbook{T: t, dir: t.TempDir()}
				c.prepare(r, empty, topic, group)
				c.check(r, group)
			})
		}
	}
}

func (c *fateCase) check(r *runbook, group string) {
	const shop = " --config shop.yaml"
	r.run("verify --json"+shop, c.verifyExit, c.verify)
	traced := c.state
	if c.needsVerify {
		traced = fate.Unknown
	}
	if word, ok := map[fate.State]fate.State{fate.Applied: "handled", fate.Stored: "dead letter", fate.IDDeleted: "too old to tell"}[traced]; ok {
		traced = word
	}
	r.run("trace e"+shop, exitOK, fmt.Sprintf("source shop\n  group %s:  %s", group, traced))

	_, out, _ := call(r.T, r.args("status"+shop)...)
	for _, problem := range []string{"Events are not being published", "Redrive or discard the dead letters"} {
		if strings.Contains(out, problem) != (problem == c.status) || strings.Contains(out, "group "+group) == (c.state == fate.Retired) {
			r.Errorf("status, want the problem %q:\n%s", c.status, out)
		}
	}
	_, out, errOut := call(r.T, r.args("swap status --config moving.yaml")...)
	wantText(r.T, out+errOut, c.swap)
	if strings.Contains(out, "no configured outbox") {
		r.Errorf("swap status finds no producer:\n%s", out)
	}

	if c.kept {
		r.run("erase --id e --by ada --why test"+shop, exitBroken, "0 erased, 1 kept")
	} else {
		r.run("erase --id e --by ada --why test"+shop, exitOK, "1 erased, 0 kept")
	}
}

// prepare writes a service whose group began a day ago. In moving.yaml the topic changes its broker.
func (c *fateCase) prepare(r *runbook, empty *sql.DB, topic, group string) {
	_, err := empty.Exec(`VACUUM INTO ?`, r.path("shop.db"))
	r.must(err)
	db, route := r.open("shop"), broker.Route{Transport: "next", From: "sql"}
	plan, err := json.Marshal(swap.Plan{Route: route})
	r.must(err)
	progress, err := json.Marshal(swap.Progress{Route: route, Since: 1, Entered: time.Now().UnixMicro()}) // after each event
	r.must(err)
	fill := strings.NewReplacer("@topic", topic, "@group", group, "@now", fmt.Sprint(time.Now().UnixMicro()), "@hour", "3600000000",
		"@plan", string(plan), "@progress", string(progress), "@file", r.path("shop.db")).Replace
	_, err = db.Exec(fill(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, began_at, types)
VALUES ('@group', '@topic', 1000 * 100 * @hour, 0, 0, 0, @now - 24 * @hour, '{"ignored":{"due":false}}');
INSERT INTO seambus_outbox_routes (topic, token, plan) VALUES ('@topic', 0, '@plan');
INSERT INTO seambus_routes (grp, topic, revision, progress) VALUES ('@group', '@topic', 1, '@progress');` + c.tables))
	r.must(err)

	text := `version: 1
service: shop
transport: sql://main?partitions=1
databases: {main: {url: "sqlite://@file"}}
outboxes: {default: {}}
inbox: {}
`
	if c.state == fate.Retired {
		text += "retired: [@topic/@group]\n"
	}
	r.must(os.WriteFile(r.path("shop.yaml"), []byte(fill(text)), 0o600))
	text += "transports: {next: \"kafka://127.0.0.1:1\"}\ntopics: {@topic: {transport: next, from: sql}}\n"
	r.must(os.WriteFile(r.path("moving.yaml"), []byte(fill(text)), 0o600))

	if c.state == fate.OnItsWay {
		log, err := sqllog.New(r.Context(), db, sqllog.WithPartitions(1))
		r.must(err)
		msg := message.NewMessage("e", []byte("{}"))
		msg.Metadata = message.Metadata{event.MetaID: "e", header.Source: "shop", header.Type: "due", event.MetaPartitionKey: "k"}
		r.must(log.Publisher().Publish(topic, msg))
		r.must(log.Close())
	}
}

func TestAChangeOfBrokerCanEndForAQuietTopic(t *testing.T) {
	t.Parallel()
	empty := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
	for topic, code := range map[string]int{"checkout-deadlines": exitOK, "orders": exitPending} {
		r := &runbook{T: t, dir: t.TempDir()}
		new(fateCase).prepare(r, empty, topic, "checkout")
		_, err := empty.Exec(`VACUUM INTO ?`, r.path("till.db"))
		r.must(err)
		r.must(os.WriteFile(r.path("till.yaml"), fmt.Appendf(nil,
			"version: 1\ntransport: sql://main\ndatabases: {main: {url: \"sqlite://%s\"}}\noutboxes: {default: {}}\n", r.path("till.db")), 0o600))
		r.run("swap status --record --config moving.yaml --config till.yaml", code) // the till may publish orders, but no deadlines
		r.run("swap status --record --config moving.yaml", exitOK, "remove from: sql")
	}
}

func TestTheAuditOfASkippedCopyIsTracedAndDoesNotDelayAnErasure(t *testing.T) {
	t.Parallel()
	r := &runbook{T: t, dir: t.TempDir()}
	c := fateCase{tables: `INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id)
VALUES (@now, 'seambus', 'a copy was skipped', 'skip copy', '@group', '@topic', 'k', 'shop', 'e')`}
	c.prepare(r, dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog), "orders", "billing")
	r.run("trace e --config shop.yaml", exitOK, "group billing:  unknown", "by seambus: a copy was skipped")
	_, out, errOut := call(t, r.args("erase --key k --by ada --why test --config shop.yaml")...)
	wantText(t, out+errOut, "0 kept")
}
