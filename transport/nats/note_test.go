//go:build unix

package nats

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/delivery"
)

// onePartition returns a group, and a function that applies notes to it. The server's clock shows second 10.
func onePartition(t *testing.T) (g *group, apply func(...*note) (reset bool)) {
	s := &stream{StreamInfo: &jetstream.StreamInfo{TimeStamp: second(10)}, subjects: []string{"only"}}
	s.State.LastSeq = 100
	g = newGroup()
	return g, func(notes ...*note) bool {
		t.Helper()
		reset, err := g.apply(notes, s)
		must(t, err)
		g.revision, g.rewound = g.revision+1, false
		return reset
	}
}

func second(n int64) time.Time { return time.Unix(n, 0) }

func holding(g *group, next uint64) map[int]held {
	return map[int]held{0: {position: position{Next: next}, Token: g.Partitions[0].Token}}
}

func TestOldNoteTakesNoPartitionFromItsMember(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"a", "a" + stopping} {
		g, apply := onePartition(t)
		first := &note{Member: "a", Until: second(20)} // it holds nothing, so it gives up all that it has
		apply(first)
		token := g.Partitions[0].Token
		apply(first)
		apply(&note{Member: id, Until: second(21), Held: holding(g, 7)})
		apply(first, &note{Member: "b", Until: second(22)})
		if !g.owns(id, 0, token) || g.Partitions[0].Next != 7 || len(g.Members) != 2 {
			t.Errorf("got %+v, want that %s keeps the partition at 7 with token %d", g, id, token)
		}
	}
}

func TestPartitionMovesInOneWriteWithItsPositionAndAHigherToken(t *testing.T) {
	t.Parallel()
	g, apply := onePartition(t)
	apply(&note{Member: "a", Until: second(20)})
	late := &note{Member: "a", Until: second(22), Held: holding(g, 9)}
	token := g.Partitions[0].Token
	apply(&note{Member: "b", Until: second(20)}, &note{Member: "a", Until: second(21), Held: holding(g, 7), Leaves: true})
	apply(late, &note{Member: "expired", Until: second(9)})
	if at := g.Partitions[0]; at.Owner != "b" || at.Next != 7 || at.Token <= token || !g.leaseEnd("expired").IsZero() {
		t.Errorf("got %+v, want the owner b at 7 with a token above %d", g, token)
	}
}

func TestExpiredNoteStillStoresItsPositions(t *testing.T) {
	t.Parallel()
	g, apply := onePartition(t)
	apply(&note{Member: "a", Until: second(20)})
	g.Members["a"] = second(8) // the group has had no writer since
	apply(&note{Member: "a", Until: second(9), Held: holding(g, 7)}, &note{Member: "b", Until: second(20)})
	if at := g.Partitions[0]; at.Owner != "b" || at.Next != 7 || len(g.Members) != 1 {
		t.Errorf("got %+v, want only the member b, at 7", g)
	}
}

func TestLostEndInNotesResetsTheGroupOnce(t *testing.T) {
	t.Parallel()
	g, apply := onePartition(t)
	apply(&note{Member: "a", Until: second(20)})
	lost := holding(g, 7)
	for i, want := range []bool{true, false} {
		if got := apply(&note{Member: "a", Until: second(21 + int64(i)), Held: lost, Rewound: true}); got != want || g.Partitions[0].Next != 1 {
			t.Errorf("note %d: got the reset %v and %+v, want %v", i, got, g.Partitions, want)
		}
	}
}

// manual returns a member that has a round only when the test calls one.
func manual(t *testing.T, s *Settings) (m *member, b billing, round func()) {
	tr := open(t, s)
	tr.engine = delivery.New("nats", func(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		m = tr.newMember(sub)
		m.interval = time.Second
		return m, m.round(ctx, callTimeout)
	}, nil)
	b = subscribe(t, tr)
	return m, b, func() {
		t.Helper()
		must(t, m.round(t.Context(), callTimeout))
	}
}

func leaseEndOf(t *testing.T, m *member) time.Time {
	g, _, err := m.t.look(t.Context(), "orders", "billing")
	must(t, err)
	return g.leaseEnd(m.id)
}

func TestNoteRenewsALeaseOnlyWhenItIsAnswered(t *testing.T) {
	t.Parallel()
	for name, conf := range map[string]string{"in the bucket": "", "in the overflow": limited("max_file: 8KB")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, conf).settings()
			if tr := open(t, s); conf != "" {
				subscribe(t, tr).Close()
				fillStorage(tr)
			}
			m, _, round := manual(t, s)
			_, _, write := manual(t, s)
			l := m.leases[0]
			before := l.until
			m.writes = false
			round()
			posted := m.posted
			posted.postedAt = time.Now().Add(time.Hour) // it is never overdue
			if round(); !l.until.Equal(before) || leaseEndOf(t, m).Equal(posted.Until) {
				t.Error("the lease was renewed without an answer")
			}
			write()
			if round(); !l.until.Equal(posted.began.Add(54*time.Second)) || !leaseEndOf(t, m).Equal(posted.Until) {
				t.Errorf("the lease ends at %v, want 54s after its note was begun at %v", l.until, posted.began)
			}

			unanswered := m.posted
			unanswered.postedAt = time.Now().Add(-time.Hour)
			if round(); !leaseEndOf(t, m).After(unanswered.Until) {
				t.Error("the member has not written the group itself, although no other one does")
			}
		})
	}
}

func TestNotesOfKilledAndStoppedMembersAreRemoved(t *testing.T) {
	t.Parallel()
	m, b, round := manual(t, newServer(t, "").settings())
	box := m.entry.mailbox()
	awaitAuthors := func(want ...string) {
		await.That(t, fmt.Sprint("notes of ", want), func() bool {
			authors, err := box.authors(t.Context())
			return err == nil && slices.Equal(authors, want)
		})
	}
	must(t, box.post(t.Context(), &note{Member: "killed" + stopping, Until: second(1)}))
	awaitAuthors("killed")
	round()
	m.writes = false
	round()
	awaitAuthors(m.id)
	must(t, b.Drain(t.Context()))
	awaitAuthors()
}

// timedOutPosts is a bucket in which a post uses up the time of its round.
type timedOutPosts struct {
	jetstream.KeyValue
	endRound func()
}

func (b timedOutPosts) Put(context.Context, string, []byte) (uint64, error) {
	b.endRound()
	return 0, context.DeadlineExceeded
}

func TestMemberThatCannotPostItsNoteBlamesNoOtherMember(t *testing.T) {
	t.Parallel()
	m, _, _ := manual(t, newServer(t, "").settings())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.entry.bucket = timedOutPosts{m.entry.bucket, cancel}
	m.writes = false
	const want = "the member cannot post its note: context deadline exceeded"
	if err := m.round(ctx, time.Hour); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestMembersBeginToWriteOneAfterAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var authors []string
		for i := range 50 {
			authors = append(authors, fmt.Sprint(10+i))
		}
		m := (&natsTransport{settings: *Defaults()}).newMember(new(delivery.Subscription))
		m.posted = &request{postedAt: time.Now()}
		for seconds, want := range []int{1, 2, 3, 5, 6, 50} { // all after a third of the lease
			writers := 0
			for _, m.id = range authors {
				if !m.yields(authors) {
					writers++
				}
			}
			if writers != want {
				t.Errorf("%d members write after %d seconds, want %d", writers, seconds, want)
			}
			await.Virtual(time.Second)
		}
	})
}
