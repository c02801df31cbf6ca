package outbox

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
	"github.com/seambus/seambus/outbox/internal/store"
)

func TestOnlyAListeningRelayPollsAServerLessOften(t *testing.T) {
	t.Parallel()
	s, err := store.Open(t.Context(), dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox), dialect.DefaultPrefix, store.Patience)
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{box: &Outbox{store: s, born: time.Now()}, idlePoll: firstIdlePoll}
	wantPoll := func(when string, active bool, want time.Duration) {
		for range 5 {
			r.next(time.Now(), active, true)
		}
		if r.idlePoll != want {
			t.Errorf("%s: a poll every %v, want %v", when, r.idlePoll, want)
		}
	}
	wantPoll("without notifications", false, firstIdlePoll)
	r.listening.Store(true)
	wantPoll("with notifications", false, listeningPoll)
	wantPoll("after an event", true, firstIdlePoll)
	r.box.cfg.poll = time.Millisecond
	wantPoll("with WithPoll", false, time.Millisecond)
}
