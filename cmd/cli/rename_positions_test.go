package cli

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// skippedHistory is the inbox's record of a group that began after all events of a test.
const skippedHistory = `INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, types)
VALUES ('mail', 'orders', 0, 0, 0, 0, '{"beginning": 4000000000000000}')`

// renamedOnBroker is the stopped group mail, whose topic contains the event old.
type renamedOnBroker struct {
	*renaming
	config string
	broker broker.Transport
}

// newRenamedOnBroker keeps the inbox on SQLite. The sql transport is in the database named log.
func newRenamedOnBroker(t *testing.T, link, logURL string) *renamedOnBroker {
	t.Helper()
	r := &renamedOnBroker{renaming: stoppedMail(t)}
	r.d.Exec(t, r.db, skippedHistory)
	r.config = writeConfig(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: %q\ndatabases: {main: {url: %q}, log: {url: %q}}\ninbox: {database: main}\n",
		link, r.urlOf(r.d), cmp.Or(logURL, r.urlOf(r.d))))
	cfg, err := (&configFlags{file: r.config}).load()
	r.must(err)
	opened, closeIt, err := openTransport(t.Context(), r.config, cfg, transport.Needs{}, false)
	r.must(err)
	t.Cleanup(func() { _ = closeIt() })
	r.broker = broker.Of(opened)
	r.publish("old")
	return r
}

// urlOf returns a reference to the variable that contains the URL of d.
func (r *renaming) urlOf(d dialecttest.Database) string {
	text, err := os.ReadFile(configOf(r.t, d, "shop"))
	r.must(err)
	_, link, _ := strings.Cut(string(text), `url: "`)
	link, _, _ = strings.Cut(link, `"`)
	return link
}

func (r *renamedOnBroker) publish(ids ...string) {
	r.t.Helper()
	for _, id := range ids {
		e := &event.Envelope{ID: id, Source: "shop", Type: "order.placed", PartitionKey: id, Data: []byte("{}")}
		r.must(r.broker.Publisher().Publish("orders", e.Message()))
	}
}

func (r *renamedOnBroker) beginWithNew(group string) {
	r.t.Helper()
	_, err := r.broker.BeginWithNew(r.t.Context(), "orders", group)
	r.must(err)
}

func (r *renamedOnBroker) waiting(group string) (ids []string) {
	r.t.Helper()
	r.must(r.broker.Peek(r.t.Context(), "orders", group, func(m *message.Message) { ids = append(ids, m.UUID) }))
	slices.Sort(ids)
	return ids
}

func (r *renamedOnBroker) wantWaiting(group string, want ...string) {
	r.t.Helper()
	if got := r.waiting(group); !slices.Equal(got, want) {
		r.t.Fatalf("%q are waiting for %s, want %q", got, group, want)
	}
}

// receive joins a group, and returns the messages that are waiting for it.
func (r *renamedOnBroker) receive(group string) (all map[string]*message.Message, stop func()) {
	r.t.Helper()
	want := r.waiting(group)
	sub, err := r.broker.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: 8})
	r.must(err)
	messages, err := sub.Subscribe(r.t.Context(), "orders")
	r.must(err)
	all = make(map[string]*message.Message)
	await.That(r.t, "the group has received its messages", func() bool {
		select {
		case m := <-messages:
			if all[m.UUID] = m; !slices.Contains(want, m.UUID) {
				r.t.Errorf("%s has received %s, want only %q", group, m.UUID, want)
			}
		default:
		}
		return len(all) >= len(want)
	})
	return all, func() {
		r.must(sub.Close())
		await.That(r.t, "the group has no members", func() bool {
			state, err := r.broker.Inspect(r.t.Context(), "orders", group)
			return err == nil && state.Members == 0
		})
	}
}

func (r *renamedOnBroker) rename(flags string, code int, says ...string) {
	r.t.Helper()
	r.renameAs(renameMail+" "+flags, code, says...)
}

func (r *renamedOnBroker) renameAs(line string, code int, says ...string) {
	r.t.Helper()
	got, out, errOut := call(r.t, append(words(line), "--config", r.config)...)
	if got != code {
		r.t.Fatalf("%s: exit %d, want %d:\n%s%s", line, got, code, out, errOut)
	}
	wantText(r.t, out+errOut, says...)
}

func (r *renamedOnBroker) wantName(want string) {
	r.t.Helper()
	var got string
	r.must(r.db.QueryRow(`SELECT grp FROM seambus_inbox`).Scan(&got))
	if got != want {
		r.t.Fatalf("the inbox has the name %s, want %s", got, want)
	}
}

func TestRenamedGroupContinuesWhereItStopped(t *testing.T) {
	t.Parallel()
	t.Run("sql", func(t *testing.T) {
		t.Parallel()
		dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
			newRenamedOnBroker(t, "sql://log", newRenaming(t, d).urlOf(d)).continues()
		})
	})
	t.Run("kafka", func(t *testing.T) {
		t.Parallel()
		newRenamedOnBroker(t, "kafka://"+cluster(t, "orders")[0], "").continues()
	})
	t.Run("nats", func(t *testing.T) {
		t.Parallel()
		servers := testlevel.Server(t, "SEAMBUS_NATS_SERVERS")
		newRenamedOnBroker(t, fmt.Sprintf("nats://%s?prefix=r%d-&create.partitions=1", servers, rand.Uint32()), "").continues()
	})
}

func (r *renamedOnBroker) continues() {
	r.rename("--force", exitFailed, "which mail skipped", "no position for mail")
	r.beginWithNew("mail")
	r.publish("a", "b")
	received, stop := r.receive("mail")
	received["b"].Ack() // a stays unfinished below it
	await.That(r.t, "the broker has the position or cannot store a gap", func() bool {
		return r.broker.Capabilities().Name != "nats" || !slices.Contains(r.waiting("mail"), "b")
	})
	stop()
	r.publish("c")
	unfinished := r.waiting("mail")
	if !slices.Contains(unfinished, "a") || slices.Contains(unfinished, "old") {
		r.t.Fatalf("%q are waiting for mail", unfinished)
	}

	r.beginWithNew("letters") // ahead of mail
	r.publish("d")
	_, stop = r.receive("letters")
	r.rename("--force", exitFailed, "letters is already consuming orders")
	stop()
	r.rename("--dry-run", exitOK, "letters continues where mail stopped")
	r.wantWaiting("letters", "d")

	// The command fails between the broker and the inbox.
	r.d.Exec(r.t, r.db, `CREATE TRIGGER crash BEFORE INSERT ON seambus_audit BEGIN SELECT RAISE(ABORT, 'crash'); END`)
	r.rename("", exitFailed, "crash")
	r.wantName("mail")
	r.d.Exec(r.t, r.db, `DROP TRIGGER crash`)
	r.rename("", exitOK)
	r.wantWaiting("mail", append(unfinished, "d")...)
	r.beginWithNew("letters")
	r.wantWaiting("letters", append(unfinished, "d")...)

	received, stop = r.receive("letters")
	for _, m := range received {
		m.Ack()
	}
	await.That(r.t, "letters has stored its position", func() bool { return r.waiting("letters") == nil })
	stop()
	r.publish("e")
	r.rename("--force", exitNoRow) // a late rerun must not move letters back
	r.renameAs("inbox rename --group letters --to mail --by ada --why rollback --force", exitOK)
	r.wantWaiting("mail", "e")
	r.renameAs("inbox rename --group mail --to post --by ada --why test --force", exitOK) // a name that the broker has never seen
	r.wantWaiting("post", "e")
}

func TestRenameWithoutThePositionIsRefusedOnlyIfItHandlesSkippedEvents(t *testing.T) {
	t.Parallel()
	const refusal = "which mail skipped"
	for name, test := range map[string]func(r *renamedOnBroker){
		"no config file": func(r *renamedOnBroker) {
			r.beginWithNew("mail")
			line := append(words(renameMail+" --force"), "--dsn-env", newVariable(r.t, r.d.DSN))
			code, out, errOut := call(r.t, line...)
			if wantText(r.t, out+errOut, refusal, "with --config"); code != exitFailed {
				r.t.Fatalf("exit %d", code)
			}
			r.d.Exec(r.t, r.db, `UPDATE seambus_retentions SET types = '{"beginning": 4000000000000000, "broker": "rabbitmq"}'`)
			if code, out, errOut := call(r.t, line...); code != exitOK {
				r.t.Fatalf("with a queue: exit %d: %s%s", code, out, errOut)
			}
		},
		"a broker that cannot be read": func(r *renamedOnBroker) {
			r.beginWithNew("mail")
			r.reconfigure("sql://log", "sql://log?prefix=none")
			r.rename("--force", exitFailed, refusal, "fix that error")
			r.d.Exec(r.t, r.db, `DELETE FROM seambus_retentions`)
			r.rename("--force", exitOK, "is not copied")
		},
		"the skipped events are gone": func(r *renamedOnBroker) {
			r.d.Exec(r.t, r.db, `UPDATE seambus_retentions SET types = '{"beginning": 1000000}'`)
			r.rename("", exitOK, "no position for mail")
		},
		"a topic that the group has left": func(r *renamedOnBroker) {
			r.rename("--dry-run", exitFailed, refusal, "orders/letters under retired")
			r.reconfigure("inbox:", "retired: [orders/letters]\ninbox:")
			r.rename("", exitOK)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newRenamedOnBroker(t, "sql://log", ""))
		})
	}
}

func (r *renamedOnBroker) reconfigure(from, to string) {
	text, err := os.ReadFile(r.config)
	r.must(err)
	r.config = writeConfig(r.t, strings.Replace(string(text), from, to, 1))
}

func TestRenameLeavesTheInboxAloneIfTheBrokerRefusesThePosition(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	r := newRenamedOnBroker(t, "kafka://"+c.ListenAddrs()[0], "")
	r.beginWithNew("mail")
	c.ControlKey(kmsg.OffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
		resp.Topics = []kmsg.OffsetCommitResponseTopic{{
			Topic: "orders", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.GroupAuthorizationFailed.Code}},
		}}
		return resp, nil, true
	})
	r.rename("--force", exitFailed, "which mail skipped", "GROUP_AUTHORIZATION_FAILED")
	r.d.Exec(t, r.db, `DELETE FROM seambus_retentions`)
	r.rename("", exitFailed, "GROUP_AUTHORIZATION_FAILED", "add --force")
	r.wantName("mail")
	r.rename("--force", exitOK, "is not copied")
}
