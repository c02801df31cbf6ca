package sagastore

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// Sealed is an encrypted state. The column has it as "encrypted:<topic>:<key>:<base64 of Data>".
//
// This text is not JSON. So no plain state looks like it, and a release that cannot decrypt states
// fails with each type of state, where it would read a JSON object as an empty one. Operators search
// the column for the name of a key.
type Sealed struct {
	Topic, Key string // the topic whose keys have the key, and the key's name
	Data       []byte // in the format of package seal
}

const sealedPrefix = "encrypted:"

// Text returns the value of the column.
func (s Sealed) Text() []byte {
	return base64.StdEncoding.AppendEncode(fmt.Appendf(nil, "%s%s:%s:", sealedPrefix, s.Topic, s.Key), s.Data)
}

// Sealed returns the instance's state if it is encrypted. A damaged text gives Data that no key opens.
func (i *Instance) Sealed() (s Sealed, ok bool) {
	rest, ok := strings.CutPrefix(string(i.State), sealedPrefix)
	if !ok {
		return s, false
	}
	s.Topic, rest, _ = strings.Cut(rest, ":")
	s.Key, rest, _ = strings.Cut(rest, ":")
	s.Data, _ = base64.StdEncoding.DecodeString(rest)
	return s, true
}

// Unsealed returns the sagas that have handled a topic, and have instances, but no encrypted state.
func (s *Store) Unsealed(ctx context.Context, topic string) ([]string, error) {
	return dbpool.Collect(ctx, s.run, s.db, dbpool.Column[string], `SELECT grp FROM seambus_retentions WHERE topic = $1
  AND EXISTS (SELECT 1 FROM seambus_sagas WHERE saga = grp)
  AND NOT EXISTS (SELECT 1 FROM seambus_sagas WHERE saga = grp AND state LIKE $2) ORDER BY grp`, topic, sealedPrefix+"%")
}
