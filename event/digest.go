package event

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/seambus/seambus/internal/events/eventid"
)

// nameByContent gives env the id that the [eventid.Namer] of ctx chooses, if there is one. On an
// encrypted topic the digest depends on the key. Otherwise a reader of the id could test guesses
// about the payload.
func (t *Topic) nameByContent(ctx context.Context, env *Envelope) error {
	name := eventid.From(ctx)
	if name == nil {
		return nil
	}
	var secret []byte
	if t.keys != nil {
		current, err := t.keys.Current(ctx)
		if err == nil {
			secret, err = t.keys.Key(ctx, current)
		}
		if err != nil {
			return keyError("encrypt", err)
		}
	}
	digest := hmac.New(sha256.New, secret)
	digest.Write(fmt.Appendf(nil, "seambus event id %q %q %q %t %d ", t.name, env.Type, env.PartitionKey, env.HasVersion, env.Version))
	digest.Write(env.Data)
	env.ID = name(digest.Sum(nil))
	return nil
}
