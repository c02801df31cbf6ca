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
		first := run(do("record a"), do("record b"), do("record a"))
		if again := run(do("record b"), do("record a"), do("record a")); len(first) != 4 || !slices.Equal(first, again) {
			t.Errorf("the ids were %q, and then %q", first, again)
		}
		other := slices.DeleteFunc(run(do("record c")), func(id string) bool { return slices.Contains(first, id) })
		if len(other) != 1 {
			t.Errorf("another event has the new ids %q", other)
		}
	})
}

func TestEventThatIsRecordedAgainOnPurposeIsNeverDropped(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("record"), do("record+record"))
		execAll(t, k, `UPDATE seambus_sagas SET details = '{}'`) // as an earlier release writes it
		k.send(starts, do("record"))
		execAll(t, k, `DELETE FROM seambus_sagas`) // the retention has ended
		k.send(starts, do("record"))
		for i := range 110 {
			k.Record(answers, do(fmt.Sprint("record ", i)))
		}
		k.send(answers, do("record"))
		k.Recorded().Topic("results").Want(116)
		if n := len(rowOf(t, k.DB(), "a").Recorded.Counts); n > 100 {
			t.Errorf("the instance counts %d contents", n)
		}
	})
}

type keyOfByte byte

func (keyOfByte) Current(context.Context) (string, error) { return "key", nil }

func (k keyOfByte) Key(context.Context, string) ([]byte, error) {
	return bytes.Repeat([]byte{byte(k)}, 32), nil
}

func TestIDOfAnEncryptedEventCannotBeComputedWithoutTheKey(t *testing.T) {
	t.Parallel()
	ctx := eventid.With(t.Context(), func(digest []byte) string { return fmt.Sprintf("%x", digest) })
	id := func(topic *event.Topic) string {
		env, err := topic.Encode(ctx, do("secret"))
		must(t, err)
		_, err = topic.Decode(env)
		must(t, err)
		return env.ID
	}
	got := id(results.WithEncryption(keyOfByte(1)))
	if got != id(results.WithEncryption(keyOfByte(1))) || got == id(results.WithEncryption(keyOfByte(2))) || got == id(results) {
		t.Error("the id must depend on the content and the key, and on nothing else")
	}
}
