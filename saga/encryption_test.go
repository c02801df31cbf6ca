package saga_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error) { return "k", nil }

func (oneKey) Key(context.Context, string) ([]byte, error) {
	return []byte("0123456789abcdef0123456789abcdef"), nil
}

func TestEarlyEventStaysEncryptedButTheStateIsPlain(t *testing.T) {
	t.Parallel()
	s := serve(t, dialecttest.SQLite(t), newSaga(), sql.LevelDefault, bus.WithEncryption("answers", oneKey{}))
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
