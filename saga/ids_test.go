package saga_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/events/header"
)

func recordedIDs(t *testing.T, k *bustest.Kit) (ids []string) {
	rows, err := k.DB().Query(`SELECT event_id FROM seambus_outbox WHERE topic = 'results' ORDER BY event_id`)
	must(t, err)
	defer rows.Close()
	for rows.Next() {
		var id string
		must(t, rows.Scan(&id))
		ids = append(ids, id)
	}
	must(t, rows.Err())
	return ids
}

func execAll(t *testing.T, k kit, statements ...string) {
	t.Helper()
	for _, s := range statements {
		_, err := k.DB().Exec(s)
		must(t, err)
	}
}

func TestSecondRunGivesTheSameIDsInAnyOrder(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		start, err := starts.Encode(t.Context(), do("record start"))
		must(t, err)
		run := func(events ...event.Event) []string {
			execAll(t, k, `DELETE FROM seambus_sagas`, `DELETE FROM seambus_inbox`, `DELETE FROM seambus_outbox WHERE topic = 'results'`)
			must(t, k.Transport().Publisher().Publish("starts", start.Message()))
			k.Settle()
			k.send(answers, events...)
			k.wait(10 * time.Minute) // a broker may drop copies for a while
			return recordedIDs(t, k.Kit)
		}
		first := run(do("send a"), do("send b"), do("send a"))
		if again := run(do("send b"), do("send a"), do("send a")); len(first) != 4 || !slices.Equal(first, again) {
			t.Errorf("the ids were %q, and then %q", first, again)
		}
		other := slices.DeleteFunc(run(do("send c")), func(id string) bool { return slices.Contains(first, id) })
		if len(other) != 1 {
			t.Errorf("an event with another key has the new ids %q", other)
		}
	})
}

func TestStartEventWithAReusedIDGivesOtherIDs(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		start, err := starts.Encode(t.Context(), do("record"))
		must(t, err)
		reuse := eventid.Reuse([]byte("other"))
		for _, c := range []struct {
			generation string
			events     int
		}{{"", 1}, {"1", 1}, {reuse, 2}, {reuse, 2}} { // "1" is a replay
			execAll(t, k, `DELETE FROM seambus_sagas`, `DELETE FROM seambus_inbox`)
			msg := start.Message()
			msg.Metadata[header.Generation] = c.generation
			must(t, k.Transport().Publisher().Publish("starts", msg))
			k.wait(10 * time.Minute) // a broker may drop copies for a while
			if ids := recordedIDs(t, k.Kit); len(ids) != c.events {
				t.Fatalf("after the generation %q the ids are %q, want %d", c.generation, ids, c.events)
			}
		}
	})
}

func TestEventThatIsRecordedAgainOnPurposeIsNeverDropped(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("record"), do("record+record"))
		execAll(t, k, `UPDATE seambus_sagas SET details = '{}'`) // as in an old row
		k.send(starts, do("record"))
		execAll(t, k, `DELETE FROM seambus_sagas`) // the retention has ended
		k.send(starts, do("record"))
		for i := range 110 {
			k.Record(answers, do(fmt.Sprint("send ", i)))
		}
		k.send(answers, do("record"))
		k.Recorded().Topic("results").Want(116)
		if n := len(rowOf(t, k.DB(), "a").Recorded.Counts); n > 100 {
			t.Errorf("the instance counts %d digests", n)
		}
	})
}

type keyOfByte byte

func (keyOfByte) Current(context.Context) (string, error) { return "key", nil }

func (k keyOfByte) Key(context.Context, string) ([]byte, error) {
	return bytes.Repeat([]byte{byte(k)}, 32), nil
}

func TestIDSaysNothingAboutThePayloadOrItsEncryption(t *testing.T) {
	t.Parallel()
	ctx := eventid.With(t.Context(), func(digest []byte) string { return fmt.Sprintf("%x", digest) })
	id := func(topic *event.Topic, text string) string {
		env, err := topic.Encode(ctx, do(text))
		must(t, err)
		_, err = topic.Decode(env)
		must(t, err)
		return env.ID
	}
	got := id(results.WithEncryption(keyOfByte(1)), "secret")
	if got != id(results.WithEncryption(keyOfByte(1)), "other") || got != id(results.WithEncryption(keyOfByte(2)), "secret") || got != id(results, "secret") {
		t.Error("the id depends on the payload or on the encryption key")
	}
}
