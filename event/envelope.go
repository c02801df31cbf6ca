package event

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/uuid"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/jsonfields"
	"github.com/seambus/seambus/internal/events/metadata"
)

const specVersion = "1.0"

const maxAttributes = 13 // of an envelope in a message's metadata

// Envelope is an event in transit: its attributes and its encoded data. It converts to and from a
// Watermill message without loss. Do not modify an Envelope after it was sent or received: other
// goroutines may read it.
type Envelope struct {
	ID            string
	Source        string
	Type          string
	Subject       string
	Time          time.Time
	ContentType   string
	SchemaVersion string
	// PartitionKey is printable text of at most 255 bytes, so that every database can store it. If
	// an external producer's key is longer or is not text, this is a prefix of that key plus a hash
	// of it.
	PartitionKey  string
	CorrelationID string
	CausationID   string
	// Version is the aggregate version. It is meaningful only if HasVersion is true, because zero
	// is a valid version.
	Version    uint64
	HasVersion bool
	// OptionalFields lists the JSON paths that the producer's type may omit, as in "coupon,lines.note",
	// or is "-" if there are none. It lets [Topic.Decode] distinguish an omitted field from a renamed
	// one. If it is empty, the header seambus_optional in Metadata applies.
	OptionalFields string
	// Metadata contains all other headers, including the trace context. It may be nil.
	Metadata map[string]string
	// Data is the payload. Nil and empty data are the same on the wire.
	Data []byte
}

// Message returns a new message that carries e. The payload is shared, not copied.
//
// The fields of e take precedence over Metadata. If Metadata contains the same attribute, as it
// does after [FromMessage], the message uses the field's value, and omits the attribute if the
// field is empty.
func (e *Envelope) Message() *message.Message {
	msg := message.NewMessage(e.ID, e.Data)
	msg.Metadata = make(message.Metadata, maxAttributes+len(e.Metadata))
	maps.Copy(msg.Metadata, e.Metadata)
	e.writeTo(msg.Metadata)
	return msg
}

func (e *Envelope) writeTo(md message.Metadata) {
	md[MetaSpecVersion] = specVersion
	md[MetaID] = e.ID
	set := func(key, value string) {
		if value == "" {
			delete(md, key)
			return
		}
		md[key] = value
	}
	set(header.Source, e.Source)
	set(header.Type, e.Type)
	set(header.Subject, e.Subject)
	set(header.ContentType, e.ContentType)
	set(header.SchemaVersion, e.SchemaVersion)
	if metadata.KeyText(md[MetaPartitionKey]) != e.PartitionKey { // keep the original bytes of a key that PartitionKey stands for
		set(MetaPartitionKey, e.PartitionKey)
	}
	if e.OptionalFields != "" {
		md[header.Optional] = e.OptionalFields
	}
	set(header.CorrelationID, e.CorrelationID)
	set(header.CausationID, e.CausationID)
	set(header.Time, formatTime(e.Time))
	sequence := ""
	if e.HasVersion {
		sequence = formatSequence(e.Version)
	}
	set(header.AggregateVersion, sequence)
	set(header.Sequence, sequence) // for consumers that read only this attribute
}

// FromMessage reads the envelope of msg. The result shares its payload and metadata with msg,
// unless the message has to be converted or unwrapped. There are three special cases:
//
//   - A message without CloudEvents attributes, for example from a standalone Watermill service,
//     uses its UUID as the ID, and has an empty Type.
//   - A CloudEvent in structured mode (JSON) is converted.
//   - An SNS notification sent without raw message delivery is unwrapped.
//
// The error matches [ErrContract] if the ID is missing, or if an attribute is malformed or contains
// control characters or invalid UTF-8.
func FromMessage(msg *message.Message) (*Envelope, error) {
	e := new(Envelope)
	if err := e.read(msg); err != nil {
		return nil, err
	}
	return e, nil
}

func (e *Envelope) read(msg *message.Message) error {
	if msg == nil {
		return Contract(errors.New("event: message is nil"))
	}
	md, data, err := binaryMode(msg)
	if err != nil {
		return Contract(fmt.Errorf("event: read %w", err))
	}
	if v := md[MetaSpecVersion]; v != "" && v != specVersion {
		return Contract(fmt.Errorf("event: %s is %q, want %q", MetaSpecVersion, v, specVersion))
	}
	*e = Envelope{
		ID: cmp.Or(md[MetaID], msg.UUID), Source: md[header.Source], Type: md[header.Type], Subject: md[header.Subject],
		ContentType: md[header.ContentType], SchemaVersion: md[header.SchemaVersion], PartitionKey: metadata.KeyText(md[MetaPartitionKey]),
		CorrelationID: md[header.CorrelationID], CausationID: md[header.CausationID], OptionalFields: md[header.Optional],
		Metadata: md, Data: data,
	}
	if err := e.checkRead(msg); err != nil {
		return Contract(fmt.Errorf("event: read envelope: %w", err))
	}
	if err := e.parse(md); err != nil {
		return Contract(fmt.Errorf("event: read envelope: %w", err))
	}
	return nil
}

// parse reads the time and the version. It treats an empty attribute as absent, because Kafka
// headers may be null.
func (e *Envelope) parse(md message.Metadata) error {
	if v := md[header.Time]; v != "" {
		t, err := time.Parse(time.RFC3339Nano, strings.ToUpper(v)) // RFC 3339 allows t and z
		t = t.UTC()                                                // in UTC the year may become 10000
		if err != nil || t.Year() < 0 || t.Year() > 9999 {
			return fmt.Errorf("%s is %.40q, want RFC 3339: %w", header.Time, v, ErrInvalid)
		}
		e.Time = t
	}
	if v := md[header.AggregateVersion]; v != "" {
		return e.parseVersion(header.AggregateVersion, v)
	}
	if v := md[header.Sequence]; isFormatted(v) {
		return e.parseVersion(header.Sequence, v)
	}
	return nil
}

func (e *Envelope) parseVersion(name, value string) error {
	n, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return fmt.Errorf("%s is %.40q, want digits: %w", name, value, ErrInvalid)
	}
	e.Version, e.HasVersion = n, true
	return nil
}

// sequenceDigits is the number of digits of the largest version.
const sequenceDigits = 20

// formatSequence returns version as it is written on the wire: padded with zeros to 20 digits, so
// that sorting the texts sorts the numbers.
func formatSequence(version uint64) string { return fmt.Sprintf("%0*d", sequenceDigits, version) }

// isFormatted reports whether [formatSequence] wrote s. Stored messages may have the aggregate
// version only in [header.Sequence], in this form. Other producers write shorter sequences there,
// because CloudEvents sequences are 32-bit integers.
func isFormatted(s string) bool {
	if len(s) != sequenceDigits {
		return false
	}
	_, err := strconv.ParseUint(s, 10, 64)
	return err == nil
}

// WithSequence is a [Decoder] that reads the aggregate version from ce_sequence. Use it if a topic
// has a single source that numbers each partition key's events in ascending order. A non-numeric
// sequence is a contract break.
//
// By default, ce_sequence from external producers is ignored, because CloudEvents allows any text
// in it and compares it only within one source.
func WithSequence(msg *message.Message) (*Envelope, error) {
	e, err := FromMessage(msg)
	if err != nil || e.HasVersion {
		return e, err
	}
	if v := e.Metadata[header.Sequence]; v != "" {
		if err := e.parseVersion(header.Sequence, v); err != nil {
			return nil, Contract(fmt.Errorf("event: read envelope: %w", err))
		}
	}
	return e, nil
}

// Decoder converts a message into an envelope, for topics whose producer does not use CloudEvents.
// The bus calls it once per delivery, or several times for a message without a UUID. It must be
// safe for concurrent use and must not modify the message, although the envelope may share the
// message's payload. Set the envelope's Time from the message, or leave it zero. Do not use
// time.Now, because a reply that waited in a backlog would then appear to have missed a saga's
// deadline. Return the same ID and partition key for every delivery of a message, because retries
// are counted by them.
//
// An error is a contract break. So is an envelope without an ID, because the inbox could not
// deduplicate it. Errors are logged, with any payload data quoted by wrapped encoding/json errors
// redacted. Use [JSON.Unmarshal] to get errors that identify the field.
//
// Tombstones, which have neither a type nor a payload, are an exception, because most decoders fail
// on an empty payload. If the subscription uses bus.WithIgnoreUnknown or bus.OnAny, the decoder's
// error is disregarded, and the tombstone is ignored or passed to OnAny as an event of unknown
// type. To handle tombstones as a known type, assign that type in the decoder.
//
// If one of the decoder's dependencies is down, return [Unavailable], and the message waits where
// it is.
type Decoder func(*message.Message) (*Envelope, error)

type envelopeKey struct{}

// parsed is the result of reading a message's envelope. It is a context itself, so keeping it adds
// only one layer to the message's context.
type parsed struct {
	context.Context
	msg  *message.Message
	uuid string // of msg; a copy that a middleware makes has it too
	env  *Envelope
	err  error
	own  Envelope // env points here, unless the envelope belongs to the decoder
}

// Value returns p for envelopeKey and asks the parent context for every other key.
func (p *parsed) Value(key any) any {
	if key == (envelopeKey{}) {
		return p
	}
	return p.Context.Value(key)
}

// Attach parses msg with decode, or with [FromMessage] if decode is nil, and stores the envelope or
// error in the message's context for [Of] and [FromContext]. The bus calls Attach for each
// delivery.
func Attach(msg *message.Message, decode Decoder) {
	p := &parsed{Context: msg.Context(), msg: msg, uuid: msg.UUID}
	if decode == nil {
		p.env, p.err = &p.own, p.own.read(msg)
	} else {
		p.env, p.err = callDecoder(decode, msg)
		p.dropIDOfNothing(decode)
		p.checkDecoded()
		p.explainTombstone()
	}
	if p.err != nil {
		p.env, p.err = nil, unreadable(jsonfields.Unquote(p.err, nil, nil))
	}
	msg.SetContext(p)
}

// callDecoder turns a panic of the decoder into an error. So the message becomes a dead letter.
// Otherwise it would be delivered again and again.
func callDecoder(decode Decoder, msg *message.Message) (env *Envelope, err error) {
	defer func() {
		if v := recover(); v != nil {
			env, err = nil, fmt.Errorf("event: the decoder panicked: %v", v)
		}
	}()
	return decode(msg)
}

// trialUUID shows where a decoder puts the UUID of a message into the id.
const trialUUID = "5ea3b050-0000-4000-8000-000000000001"

// dropIDOfNothing removes an id that a decoder has built from an empty UUID, as in "legacy-" + msg.UUID. All such
// messages would get one id, and an inbox would drop them as copies. An id that is always random stays.
func (p *parsed) dropIDOfNothing(decode Decoder) {
	if p.err != nil || p.env == nil || p.msg.UUID != "" || p.env.ID == p.msg.Metadata[MetaID] {
		return
	}
	idWith := func(own string) string {
		trial := p.msg.CopyWithContext()
		trial.UUID = own
		if env, err := callDecoder(decode, trial); err == nil && env != nil {
			return env.ID
		}
		return p.env.ID
	}
	var drop bool
	if md := p.msg.Metadata; md[header.SQSMessageID] != "" {
		// On SQS a setting chooses one of two ids as the UUID. Without it, neither may change the decoder's id.
		changes := func(own string) bool { id := idWith(own); return id != p.env.ID && idWith(own) == id }
		drop = changes(md[header.SQSMessageID]) || changes(md[header.SQSDedupID])
	} else {
		id := idWith(trialUUID)
		drop = id != p.env.ID && !hasFallback(p.env.ID, id) && idWith("") == p.env.ID
	}
	if drop {
		p.own = *p.env
		p.own.ID, p.env = "", &p.own
	}
}

// hasFallback reports whether id has letters or digits where trialID has trialUUID, as from cmp.Or(msg.UUID, body.ID).
// A hash does not show that.
func hasFallback(id, trialID string) bool {
	rest := strings.ReplaceAll(trialID, trialUUID, "")
	parsedNothing := id == strings.ReplaceAll(trialID, trialUUID, uuid.Nil.String()) // as from uuid.Parse("")
	return rest != trialID && !parsedNothing && lettersAndDigits(id) != lettersAndDigits(rest)
}

func lettersAndDigits(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }), "")
}

// checkDecoded sets an error if the decoder returned no envelope or an invalid one.
func (p *parsed) checkDecoded() {
	switch {
	case p.err != nil:
	case p.env == nil:
		p.err = errors.New("event: the decoder returned no envelope")
	default:
		if key := metadata.KeyText(p.env.PartitionKey); key != p.env.PartitionKey {
			p.own = *p.env // copy it, because the decoder may share its envelope
			p.own.PartitionKey, p.env = key, &p.own
		}
		if err := p.env.checkRead(p.msg); err != nil {
			p.err = fmt.Errorf("event: the decoder's envelope: %w", err)
		}
		if p.env.ID == "" && p.msg.UUID == "" {
			p.err = fmt.Errorf("%w; the message has no UUID, so a decoder must take the id from the body or a header, without msg.UUID", p.err)
		}
	}
}

// explainTombstone adds the remedies to the error of a decoder that has refused a tombstone.
func (p *parsed) explainTombstone() {
	if p.err == nil || errors.Is(p.err, ErrUnavailable) || errors.Is(p.err, errTombstone) || p.env != nil && p.env.Type != "" {
		return
	}
	if header.IsTombstone(p.msg.Metadata, p.msg.Payload) {
		p.err = fmt.Errorf("%w; the decoder refused it: %w", errTombstone, p.err)
	}
}

// Of returns the envelope of msg. Inside a handler, this is the envelope that the bus read on
// delivery. Outside a bus, or for a different message that reuses the handler's context, Of parses
// the message. Its error is either a contract break or a [Decoder]'s [Unavailable] error.
func Of(msg *message.Message) (*Envelope, error) {
	if msg == nil {
		return FromMessage(nil)
	}
	if p, ok := msg.Context().Value(envelopeKey{}).(*parsed); ok && (p.msg == msg || p.uuid == msg.UUID) {
		return p.env, p.err
	}
	return FromMessage(msg)
}

// FromContext returns the envelope of the event being handled. It returns false outside a handler.
func FromContext(ctx context.Context) (*Envelope, bool) {
	p, ok := ctx.Value(envelopeKey{}).(*parsed)
	if !ok || p.env == nil {
		return nil, false
	}
	return p.env, true
}
