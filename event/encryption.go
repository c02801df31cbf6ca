package event

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/seambus/seambus/internal/events/seal"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Keys provides named encryption keys for payloads. Use [KeyFiles], or implement it for your key
// management service. It must be safe for concurrent use. It is called for every event, often
// inside a transaction, so it should cache keys in memory. Its errors are logged.
type Keys interface {
	// Current returns the name of the encryption key for new events: up to 64 letters, digits, '.',
	// '_' and '-'. In a service that only consumes, it may return an error.
	Current(ctx context.Context) (name string, err error)
	// Key returns the named encryption key, which consists of 32 random bytes. A name must always
	// refer to the same key.
	Key(ctx context.Context, name string) ([]byte, error)
}

// WithRequiredEncryption returns a copy of t whose events are never sent unencrypted. Put it into the
// declaration that producers and consumers share:
//
//	var Customers = event.NewTopic("customers", CustomerAdded{}).WithRequiredEncryption()
//
// Each service supplies the keys under encryption in its config file, or with [Topic.WithEncryption].
// In a service that forgets them, Record and Publish fail instead of leaking the payload.
func (t *Topic) WithRequiredEncryption() *Topic { return t.WithEncryption(t.keys) }

// WithEncryption returns a copy of t whose payloads are encrypted by [Topic.Encode] and decrypted
// only for the handler. The ID, type, partition key and headers are not encrypted. If keys is nil,
// Encode returns an error; see [Topic.WithRequiredEncryption].
//
// Unencrypted events are still decoded and handled, because rejecting them would not undo the leak.
// The bus reports their producer in its health and in seambus status; see [AcceptPlain].
//
// Because a handler's error may quote the payload, the bus hides the error message; see [Disclose].
// Middleware can retrieve the original error with errors.Unwrap.
//
// Middleware, decoders and bustest's event lists see the ciphertext. A decoder must preserve the
// ID, type and schema version, because the ciphertext is bound to them.
//
// Encryption uses AES-256-GCM and adds about 110 bytes to each payload. An event whose ciphertext
// has been tampered with is dead-lettered. A standalone Watermill router needs middleware.Decrypt
// to read the payload.
func (t *Topic) WithEncryption(keys Keys) *Topic {
	u := *t
	u.keys = orNoKeys(keys)
	return &u
}

// AcceptPlain wraps keys so that a consumer accepts unencrypted events without reporting them. Use
// it if a producer of the topic is not meant to encrypt. Events are still encrypted by
// [Topic.Encode].
func AcceptPlain(keys Keys) Keys { return acceptingPlain{orNoKeys(keys)} }

type acceptingPlain struct{ Keys }

// AcceptsPlain marks the keys for the bus.
func (acceptingPlain) AcceptsPlain() {}

// Keys returns the encryption keys passed to [Topic.WithEncryption], or nil.
func (t *Topic) Keys() Keys { return t.keys }

// Encrypted reports whether Data is a ciphertext.
func (e *Envelope) Encrypted() bool { return e.ContentType == seal.ContentType || seal.Is(e.Data) }

// Encrypt returns a copy of e with Data encrypted under the current encryption key, or e itself if
// its content type shows that it is already encrypted. ID, Type and SchemaVersion must not change
// afterward. All errors match [ErrUnavailable].
func (e *Envelope) Encrypt(ctx context.Context, keys Keys) (*Envelope, error) {
	if e.ContentType == seal.ContentType {
		return e, nil
	}
	keys = orNoKeys(keys)
	name, err := keys.Current(ctx)
	if err != nil {
		return nil, keyError("encrypt", err)
	}
	sealed := *e
	key, err := keys.Key(ctx, name)
	if err == nil {
		sealed.Data, err = seal.Seal(name, key, e.ContentType, e.Data, e.ID, e.Type, e.SchemaVersion)
	}
	if err != nil {
		return nil, keyError(fmt.Sprintf("encrypt with key %.80q", name), err)
	}
	sealed.ContentType = seal.ContentType
	return &sealed, nil
}

// Decrypt returns a copy of e with its original Data and content type, or e itself if it is not
// encrypted. The error matches [ErrUnavailable] if keys is nil, does not contain the encryption
// key, or contains a different one with the same name. A modified ciphertext, ID, type or schema
// version is a contract break.
func (e *Envelope) Decrypt(ctx context.Context, keys Keys) (*Envelope, error) {
	if !e.Encrypted() {
		return e, nil
	}
	sealed, err := seal.Parse(e.Data)
	if err != nil {
		return nil, ciphertextError(err)
	}
	plain := *e
	key, err := orNoKeys(keys).Key(ctx, sealed.KeyName)
	if err == nil {
		plain.Data, err = sealed.Open(key, e.ID, e.Type, e.SchemaVersion)
	}
	switch {
	case errors.Is(err, seal.ErrChanged):
		return nil, ciphertextError(err)
	case err != nil:
		return nil, keyError(fmt.Sprintf("decrypt with key %q", sealed.KeyName), err)
	}
	plain.ContentType = sealed.ContentType
	return &plain, nil
}

func ciphertextError(err error) error {
	return Contract(Disclose(fmt.Errorf("event: decrypt: %w", err)))
}

// keyError does not wrap err. Otherwise a key service could mark it as permanent, and each event would
// become a dead letter.
func keyError(operation string, err error) error {
	return Unavailable(Disclose(errors.New("event: " + operation + ": " + err.Error())))
}

var errNoKeys = errors.New("the topic has no keys: add it under encryption in the config file, or pass keys to Topic.WithEncryption")

type noKeys struct{}

func (noKeys) Current(context.Context) (string, error)     { return "", errNoKeys }
func (noKeys) Key(context.Context, string) ([]byte, error) { return nil, errNoKeys }

func orNoKeys(keys Keys) Keys {
	if v := reflect.ValueOf(keys); keys == nil || v.Kind() == reflect.Pointer && v.IsNil() {
		return noKeys{}
	}
	return keys
}

// encrypt is the last step of Encode.
func (t *Topic) encrypt(ctx context.Context, env *Envelope) (*Envelope, error) {
	if t.keys == nil {
		return env, nil
	}
	return env.Encrypt(ctx, t.keys)
}

// concealed hides the text of a codec's error if the topic is encrypted, because spans record it.
func (t *Topic) concealed(err error) error {
	if t.keys == nil {
		return err
	}
	return errtext.Reworded(fmt.Sprintf("%T (text hidden, the topic is encrypted)", err), err)
}

// Disclose marks err's message as safe to show because it contains no event data. When a handler
// fails on an encrypted event, logs, spans and dead letters show only the messages of disclosed
// errors, and omit any text that was added by wrapping them. Disclose(nil) returns nil.
//
//	var ErrNoStock = event.Disclose(errors.New("no stock"))
func Disclose(err error) error {
	if err == nil {
		return nil
	}
	return &disclosedError{err}
}

type disclosedError struct{ error }

func (e *disclosedError) Unwrap() error { return e.error }

// Disclosed marks the error for the bus.
func (*disclosedError) Disclosed() {}
