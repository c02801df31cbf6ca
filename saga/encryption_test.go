package saga_test

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/saga"
)

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error) { return "k", nil }

func (oneKey) Key(context.Context, string) ([]byte, error) {
	return []byte("0123456789abcdef0123456789abcdef"), nil
}

func TestEarlyEventAndStateStayEncrypted(t *testing.T) {
	t.Parallel()
	s := serve(t, dialecttest.SQLite(t), newSaga(), sql.LevelDefault, bus.WithEncryption("answers", oneKey{}), bus.WithOnDead(bus.PassKey))
	s.send(answers, do("secret"))
	if !rowOf(t, s.db, "a").Early[0].Envelope.Encrypted() {
		t.Error("the early event is not encrypted")
	}
	must(t, s.bus.Publish(t.Context(), starts, do("fail")))
	s.send(starts, do("start"))
	must(t, hasLog(s.db, "start, secret"))
	if found := dialecttest.Search(t, s.db, "secret"); len(found) > 0 {
		t.Errorf("the plain text is in %v", found)
	}
	if count(t, s.db, "seambus_parked WHERE history LIKE '%text hidden%' AND history NOT LIKE '%told to fail%'") != 1 {
		t.Error("the error of a step on a plain topic is not hidden")
	}
}

func TestHiddenErrorNamesTheEarlyEventAndErasingItFreesTheStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := kit{bustest.New(t, bustest.WithBus(bus.WithEncryption("answers", oneKey{}), bus.WithOnDead(bus.PassKey)))}
		must(t, newSaga().Register(k.Bus(), k.Outbox()))
		k.Start()
		k.Publish(answers, do("fail"))
		k.Settle()
		k.send(starts, do("start"))
		id := k.Published().Topic("answers").IDs()[0]
		if text := k.DeadLettered().Want(1).String(); !strings.Contains(text, "early event") || !strings.Contains(text, id) || strings.Contains(text, "told") {
			t.Errorf("want the id %s, and not the step's text, in %s", id, text)
		}
		_, err := erase.Events(t.Context(), []erase.Service{{Inbox: k.DB()}}, erase.Order{IDs: []string{id}, Unhandled: true, By: "ada", Why: "it fails"})
		must(t, err)
		k.send(starts, do("again"))
		must(t, hasLog(k.DB(), "again"))
	})
}

// namedKeys has a key for each name, unless it is gone. Like a consumer, it may have no current key.
type namedKeys struct {
	current string
	gone    *atomic.Bool
}

func (k namedKeys) Current(context.Context) (string, error) {
	if k.current == "" {
		return "", errors.New("no current key")
	}
	return k.current, nil
}

func (k namedKeys) Key(_ context.Context, name string) ([]byte, error) {
	if k.gone != nil && k.gone.Load() && name == "old" {
		return nil, errors.New("the key is gone")
	}
	key := sha256.Sum256([]byte(name))
	return key[:], nil
}

// startWithKeys runs a saga that starts on a plain topic, and has a step on a topic with these keys.
func startWithKeys(t *testing.T, keys event.Keys) (k kit, s saga.Saga[state], send func(key, text string)) {
	t.Helper()
	k, secrets := kit{bustest.New(t)}, event.NewTopic("secrets", command{})
	s = newSaga(saga.On(secrets.WithEncryption(keys), command.PartitionKey, obey))
	must(t, s.Register(k.Bus(), k.Outbox()))
	k.Start()
	return k, s, func(key, text string) { k.Publish(secrets.WithEncryption(namedKeys{current: key}), do(text)) }
}

func wantStored(t *testing.T, db *sql.DB, prefix string) {
	t.Helper()
	if got := string(rowOf(t, db, "a").State); !strings.HasPrefix(got, prefix) {
		t.Errorf("the stored state is %q, want %q and more", got, prefix)
	}
}

func wantSteps(t *testing.T, s saga.Saga[state], db *sql.DB, want string) {
	t.Helper()
	if got, _, err := s.Read(t.Context(), db, "a"); err != nil || strings.Join(got.Log, ", ") != want {
		t.Errorf("Read returned %q, %v, want %q", got.Log, err, want)
	}
}

func TestStateFollowsTheKeyOfItsEventsWithoutACurrentKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		gone := new(atomic.Bool)
		k, s, send := startWithKeys(t, namedKeys{gone: gone})
		k.send(starts, do("start"))
		wantStored(t, k.DB(), `{"Log":["start"]}`)
		send("old", "one")
		k.Settle()
		k.send(answers, do("plain"))
		wantStored(t, k.DB(), "encrypted:secrets:old:")

		gone.Store(true)
		send("new", "two")
		await.Virtual(time.Minute)
		if _, _, err := s.Read(t.Context(), k.DB(), "a"); !errors.Is(err, event.ErrUnavailable) {
			t.Errorf("Read without the key returned %v", err)
		}
		gone.Store(false)
		k.Settle()
		wantStored(t, k.DB(), "encrypted:secrets:new:")
		gone.Store(true)
		k.send(answers, do("last"))
		wantSteps(t, s, k.DB(), "start, one, plain, two, last")
		k.DeadLettered().Want(0)
	})
}

func TestEncryptedStateIsNoJSONAndOpensOnlyForItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, s, _ := startWithKeys(t, namedKeys{current: "first"})
		k.send(starts, do("start"))
		wantStored(t, k.DB(), "encrypted:secrets:first:")
		if json.Valid(rowOf(t, k.DB(), "a").State) {
			t.Error("a release that cannot decrypt could read the state as an empty one")
		}
		in, err := inbox.New(k.DB())
		must(t, err)
		found, err := trail.Instances(t.Context(), []fleet.Service{fleet.Of("", in)}, "a")
		if err != nil || len(found) != 1 || string(found[0].State) != `"encrypted with key first of topic secrets"` {
			t.Errorf("operators see %+v, %v", found, err)
		}
		_, err = k.DB().Exec(`UPDATE seambus_sagas SET id = 'b', saga = 'renamed'`)
		must(t, err)
		s.Name = "renamed"
		if _, _, err := s.Read(t.Context(), k.DB(), "b"); !errors.Is(err, event.ErrPermanent) {
			t.Errorf("Read of another instance's state returned %v", err)
		}
		_, err = k.DB().Exec(`UPDATE seambus_sagas SET id = 'a'`)
		must(t, err)
		wantSteps(t, s, k.DB(), "start")

		_, err = erase.Events(t.Context(), []erase.Service{{Inbox: k.DB()}}, erase.Order{Keys: []string{"a"}, Unhandled: true, By: "ada", Why: "asked"})
		must(t, err)
		if count(t, k.DB(), "seambus_sagas") != 0 {
			t.Error("the state is not erased")
		}
	})
}

// The text is a stored state of the instance "a". It must open in each later release.
func TestReleasedEncryptedStateOpensAndContinues(t *testing.T) {
	t.Parallel()
	const stored = "encrypted:secrets:first:B3NlYW1idXMBBWZpcnN0EGFwcGxpY2F0aW9uL2pzb25snfkN8akOqjWTxcVSXuWcUjcs6rTbrPIOxpUC4YwywD" +
		"TdbZsNUpQIRtMtzdHr9U9sSJKIwbv6STLWcHX6oPXbXyAef5z9I1WbV5e0hAspTdJcnb01LF+d4g=="
	synctest.Test(t, func(t *testing.T) {
		k, s, _ := startWithKeys(t, namedKeys{})
		k.send(starts, do("replaced"))
		_, err := k.DB().Exec(`UPDATE seambus_sagas SET state = ?`, stored)
		must(t, err)
		k.send(answers, do("next"))
		wantSteps(t, s, k.DB(), "start, next")
	})
}
