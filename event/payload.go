package event

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/jsonfields"
)

// WithRequiredFields returns a copy of t that treats a JSON payload with a missing required field
// as a contract break. By default, the handler receives the field's zero value, unless the field
// appears to have been renamed; see [Topic.Decode].
//
// As in contract files, a field is required unless it is tagged omitempty or omitzero, or belongs
// to an embedded pointer. A null counts as missing unless the field can be nil. Nested values are
// checked too, except for those with custom marshal methods. The check parses each payload a second
// time.
func (t *Topic) WithRequiredFields() *Topic {
	u := *t
	u.required = true
	return &u
}

// unmarshal decodes data into the event that ptr points to.
func unmarshal(codec Codec, data []byte, ptr reflect.Value) error {
	rt, inJSON := ptr.Type().Elem(), codec.ContentType() == JSON{}.ContentType()
	if text := bytes.TrimSpace(data); inJSON && (len(text) == 0 || string(text) == "null") && jsonfields.NeedsNoData(rt) {
		data = []byte("{}") // CloudEvents allows events without data
	}
	err := codec.Unmarshal(data, ptr.Interface())
	if _, readsFraming := codec.(selfDescribing); err == nil || readsFraming {
		return err
	}
	return nameFraming(jsonfields.Unquote(err, rt, data), data)
}

// checkRequired is for [Topic.WithRequiredFields]. The caller has decoded data into rt.
func (t *Topic) checkRequired(codec Codec, data []byte, rt reflect.Type) error {
	if !t.required || len(bytes.TrimSpace(data)) == 0 || !isJSON(codec.ContentType()) {
		return nil
	}
	missing, err := jsonfields.Missing(rt, trimMark(data))
	if len(missing) > 0 {
		return fmt.Errorf("required fields are missing or null: %s: send them under these names, or add omitempty to their tags", strings.Join(missing, ", "))
	}
	return jsonfields.Unquote(err, nil, nil)
}

// checkNames returns an error if the payload of env, from which e was decoded, seems to use other
// names than the type of e. A codec that neither is nor embeds [JSON] has its own rules for names.
func checkNames(codec Codec, env *Envelope, e reflect.Value) error {
	if !jsonfields.IsCodec(codec) {
		return nil
	}
	optional := cmp.Or(env.OptionalFields, env.Metadata[header.Optional])
	switch lacking, foreign := jsonfields.Renamed(e, trimMark(env.Data), optional); {
	case len(lacking) == 0 && !foreign, embedsJSON(codec) && !isPlainJSON(env.Data, e):
		return nil
	case len(lacking) > 0:
		return Disclose(fmt.Errorf("the event has unknown fields, and lacks the required fields %s: "+
			"use the producer's names, or add omitempty if the fields are optional; then redrive the event", strings.Join(lacking, ", ")))
	default:
		return Disclose(fmt.Errorf("the event has only fields that %s does not know: use the producer's names, and redrive the event", e.Type()))
	}
}

// embedsJSON reports whether codec is a user's codec that embeds [JSON].
func embedsJSON(codec Codec) bool {
	switch codec.(type) {
	case JSON, *JSON:
		return false
	}
	return jsonfields.IsCodec(codec)
}

// isPlainJSON reports whether [JSON] decodes data to the value e. It does not if a codec compresses
// payloads, or replaces them with references to a bucket.
func isPlainJSON(data []byte, e reflect.Value) bool {
	plain := reflect.New(e.Type())
	return JSON{}.Unmarshal(data, plain.Interface()) == nil && reflect.DeepEqual(plain.Elem().Interface(), e.Interface())
}

// usualMedia returns the name under which the codecs of this module know a media type.
func usualMedia(media string) string {
	switch {
	case strings.HasPrefix(media, structuredMedia): // a whole CloudEvent has none of the event's fields
		return media
	case isJSON(media):
		return JSON{}.ContentType()
	case media == "application/x-protobuf", media == "application/vnd.google.protobuf", strings.HasSuffix(media, "+protobuf"):
		return "application/protobuf"
	case media == "avro/binary", strings.HasSuffix(media, "+avro"):
		return "application/avro"
	}
	return media
}
