package saga_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error) { return "k", nil }

func (oneKey) Key(context.Context, string) ([]byte, error) {
	return []byte("0123456789abcdef0123456789abcdef"), nil
}

func TestEarlyEventStaysEncryptedButTheStateIsPlain(t *testing.T) {
	t.Parallel()
	s := serve(t, dialecttest.SQLite(t), newSaga(), sql.LevelDefault, bus.WithEncryption("answers", oneKey{}), bus.WithOnDead(bus.PassKey))
	s.send(answers, do("secret"))
	if !rowOf(t, s.db, "a").Early[0].Envelope.Encrypted() {
		t.Error("the early event is not encrypted")
	}
	must(t, s.bus.Publish(t.Context(), starts, do("fail")))
	s.send(starts, do("start"))
	must(t, hasLog(s.db, "start, secret"))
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
