package saga

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/seal"
	"github.com/seambus/seambus/internal/events/topickeys"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// A state is encrypted with the key of the instance's latest encrypted event. Each process of the saga
// has that key, because it could have got the event. So states follow a rotation, and a consumer needs
// no current key.

// stateKey names the key of a state. It is zero for a plain state.
type stateKey struct{ topic, name string }

// keyOf returns the key of an encrypted event, or zero.
func keyOf(topic string, env *event.Envelope) stateKey {
	if !env.Encrypted() {
		return stateKey{}
	}
	sealed, err := seal.Parse(env.Data)
	if err != nil {
		return stateKey{}
	}
	return stateKey{topic, sealed.KeyName}
}

// stateEnvelope binds a ciphertext to the instance's id. The saga's name is not bound, because an
// operator can rename the group. Stored states depend on these values.
func stateEnvelope(id, contentType string, data []byte) *event.Envelope {
	return &event.Envelope{ID: id, Type: "seambus.saga.state", ContentType: contentType, Data: data}
}

// openState returns the JSON of a stored state, and its key.
func (r *runner[S]) openState(ctx context.Context, row *sagastore.Instance) ([]byte, stateKey, error) {
	sealed, ok := row.Sealed()
	if !ok {
		return row.State, stateKey{}, nil
	}
	state, err := decrypt(ctx, row.ID, sealed, r.keysOf(sealed.Topic))
	return state, stateKey{sealed.Topic, sealed.Key}, err
}

// keysOf also finds the keys of a topic that no longer has a step.
func (r *runner[S]) keysOf(topic string) []event.Keys {
	if keys := r.keys[topic]; keys != nil {
		return []event.Keys{keys}
	}
	return topickeys.Offered(topic)
}

// decryptRow makes the state of row plain, without a bus.
func (s Saga[S]) decryptRow(ctx context.Context, row *sagastore.Instance) (err error) {
	sealed, ok := row.Sealed()
	if !ok {
		return nil
	}
	sources := slices.Clone(topickeys.Offered(sealed.Topic))
	for _, step := range s.Steps {
		if step.topic != nil && step.topicName == sealed.Topic && step.topic.Keys() != nil {
			sources = append(sources, step.topic.Keys())
		}
	}
	row.State, err = decrypt(ctx, row.ID, sealed, sources)
	return err
}

// decrypt tries each of the topic's sources of keys. A missing key costs no attempt.
func decrypt(ctx context.Context, id string, sealed sagastore.Sealed, sources []event.Keys) (_ []byte, first error) {
	for _, keys := range sources {
		plain, err := stateEnvelope(id, seal.ContentType, sealed.Data).Decrypt(ctx, keys)
		if err == nil {
			return plain.Data, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or(first, event.Unavailable(event.Disclose(
		fmt.Errorf("the saga state is encrypted with an encryption key of topic %.80q: add that topic under encryption in the configuration file", sealed.Topic))))
}

// sealState returns the state as it is stored.
func (r *runner[S]) sealState(ctx context.Context, id string, state []byte, key stateKey) (_ []byte, first error) {
	if key == (stateKey{}) {
		key = r.currentKey(ctx)
	}
	if key == (stateKey{}) {
		return state, nil
	}
	for _, keys := range r.keysOf(key.topic) {
		env, err := stateEnvelope(id, "application/json", state).Encrypt(ctx, withCurrent{keys, key.name})
		if err == nil {
			return sagastore.Sealed{Topic: key.topic, Key: key.name, Data: env.Data}.Text(), nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or(first, event.Unavailable(event.Disclose(fmt.Errorf("topic %q has no keys", key.topic))))
}

// currentKey is for an instance that has had no encrypted event. Its state has nothing of such an event,
// so it may stay plain if this process knows no current key.
func (r *runner[S]) currentKey(ctx context.Context) stateKey {
	for _, topic := range slices.Sorted(maps.Keys(r.keys)) {
		if name, err := r.keys[topic].Current(ctx); err == nil && name != "" {
			return stateKey{topic, name}
		}
	}
	return stateKey{}
}

// withCurrent chooses the key with which Envelope.Encrypt encrypts.
type withCurrent struct {
	event.Keys

	name string
}

func (k withCurrent) Current(context.Context) (string, error) { return k.name, nil }
