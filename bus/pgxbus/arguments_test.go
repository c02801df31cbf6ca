package pgxbus

import (
	"bytes"
	"encoding/json"
	"math/big"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

func TestArgumentsKeepTheirValuesIfTheHandlerReusesThem(t *testing.T) {
	t.Parallel()
	type embedded struct{ Body []byte }
	type document struct {
		embedded

		Parts [1]any
		Next  *document
	}
	build := func() (args []any, reuse func()) {
		body, n, at, number := []byte("1"), 1, time.Unix(1, 0), big.NewInt(1)
		named, doc := pgx.NamedArgs{"body": body, "none": nil}, &document{embedded: embedded{body}, Parts: [1]any{&n}}
		doc.Next = doc
		args = []any{
			body, json.RawMessage(body), [][]byte{body, nil, {}}, &n, &at, named, doc, bytes.NewBuffer(body), pgtype.Numeric{Int: number},
			nil, []byte(nil), []byte{}, (*int)(nil), []string(nil), "text",
		}
		return args, func() {
			body[0], n, at, named["none"], args[len(args)-1] = '2', 2, time.Unix(2, 0), 2, "other"
			number.SetInt64(2)
		}
	}
	var q pgx.Batch
	args, reuse := build()
	query := q.Queue("", args...)
	copyArguments(&q)
	reuse()
	want, _ := build()
	for i, got := range query.Arguments {
		if !reflect.DeepEqual(got, want[i]) {
			t.Errorf("argument %d is %#v, want %#v", i, got, want[i])
		}
	}
}

func TestArgumentWithALockIsNotCopied(t *testing.T) {
	t.Parallel()
	var q pgx.Batch
	guarded := new(struct{ _ sync.Mutex })
	query := q.Queue("", guarded)
	copyArguments(&q)
	if query.Arguments[0] != any(guarded) {
		t.Error("the argument is a copy")
	}
}
