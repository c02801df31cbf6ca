package exchange_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

// In a rollout forth and back, each event is handled once and in order, and no key by two members at a time.
func TestReleasedMembersShareAGroupOnNATS(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	t.Parallel()
	server := testlevel.Server(t, "SEAMBUS_NATS_SERVERS")
	released, current := buildRelease(t, "members"), build(t, ".", "members")
	g := newNATSGroup(t, server)
	far := dialecttest.NewProxy(t, server)
	far.Delay(60*time.Millisecond, 140*time.Millisecond)

	old := []*process{g.start(released, server), g.start(released, server)}
	g.awaitWork(old...)
	next := []*process{g.start(current, server), g.start(current, far.Address())}
	g.awaitWork(old[0], old[1], next[0], next[1])
	g.stop(old...)
	g.awaitWork(next...)

	back := g.start(released, server)
	g.awaitWork(back, next[0], next[1])
	g.stop(next[1], next[0])
	g.awaitWork(back)
	g.stop(back)
}

const (
	natsKeys       = 128
	natsPartitions = 16
	natsMembers    = 3 // in each process
)

// natsGroup has processes of testdata/members, which append to one file.
type natsGroup struct {
	t       *testing.T
	topic   string
	broker  transport.Transport
	journal string
	sent    int
}

func newNATSGroup(t *testing.T, server string) *natsGroup {
	g := &natsGroup{t: t, topic: "rollout-" + strconv.FormatUint(rand.Uint64(), 36), journal: filepath.Join(t.TempDir(), "journal")}
	check(t, os.WriteFile(g.journal, nil, 0o600))
	settings := nats.Defaults(server)
	settings.Create = &nats.StreamSettings{Partitions: natsPartitions, Retention: time.Hour}
	check(t, settings.CreateMissing(t.Context(), transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: g.topic, Group: "billing"}}, Found: func(string) {},
	}))
	var err error
	g.broker, err = settings.Open(t.Context(), transport.Needs{})
	check(t, err)
	t.Cleanup(func() { check(t, g.broker.Close()) })
	return g
}

func (g *natsGroup) start(program, server string) *process {
	g.publish()
	cmd := exec.CommandContext(g.t.Context(), program, server, g.topic, g.journal, strconv.Itoa(natsMembers))
	cmd.Stderr = g.t.Output()
	in, err := cmd.StdinPipe()
	check(g.t, err)
	out, err := cmd.StdoutPipe()
	check(g.t, err)
	check(g.t, cmd.Start())
	g.t.Cleanup(func() { _ = cmd.Wait() }) // after a failure, the end of the context kills the process
	p := &process{cmd, in, bufio.NewScanner(out)}
	wantLines(g.t, p.out, "ready")
	return p
}

func (g *natsGroup) stop(all ...*process) {
	for _, p := range all {
		g.publish()
		p.stop(g.t)
	}
	g.read(0)
}

// publish sends one event of each key.
func (g *natsGroup) publish() {
	msgs := make([]*message.Message, natsKeys)
	for key := range msgs {
		msgs[key] = message.NewMessage(strconv.Itoa(g.sent), nil)
		msgs[key].Metadata[event.MetaPartitionKey] = strconv.Itoa(key)
		g.sent++
	}
	check(g.t, g.broker.Publisher().Publish(g.topic, msgs...))
}

// awaitWork publishes events until each member of the processes has handled one, and all are handled.
func (g *natsGroup) awaitWork(all ...*process) {
	from := g.sent
	await.That(g.t, "work for each member", func() bool {
		handled, members := g.read(from)
		if handled < g.sent {
			return false
		}
		if len(members) < len(all)*natsMembers {
			g.publish()
			return false
		}
		return true
	})
}

// read checks the journal. It returns the number of handled events, and the members that have
// handled one with a number of at least from.
func (g *natsGroup) read(from int) (handled int, members map[string]bool) {
	text, err := os.ReadFile(g.journal)
	check(g.t, err)
	lines := strings.Split(string(text), "\n")
	members = make(map[string]bool)
	var steps [natsKeys]int // each event has two: its beginning and its end
	for _, line := range lines[:len(lines)-1] {
		var step, n int
		var member string
		_, err := fmt.Sscan(line, &step, &n, &member)
		check(g.t, err)
		key := n % natsKeys
		if got := n/natsKeys*2 + step; got != steps[key] {
			g.t.Fatalf("member %s has step %d of key %d, want %d", member, got, key, steps[key])
		}
		steps[key]++
		handled += step
		if n >= from {
			members[member] = true
		}
	}
	return handled, members
}
