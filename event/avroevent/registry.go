package avroevent

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/singleflight"

	"github.com/seambus/seambus/event"
)

// client is the part of [sr.Client] that this package uses.
type client interface {
	RegisterSchema(ctx context.Context, subject string, s sr.Schema, id, version int) (int, error)
	LookupSchema(ctx context.Context, subject string, s sr.Schema) (sr.SubjectSchema, error)
	SchemaByID(ctx context.Context, id int) (sr.Schema, error)
	SchemaByVersion(ctx context.Context, subject string, version int) (sr.SubjectSchema, error)
	Schemas(ctx context.Context, subject string) ([]sr.SubjectSchema, error)
}

// registry caches the answers of a schema registry. Nothing expires, because a schema's ID never changes.
type registry struct {
	client   client
	readOnly bool

	ids      sync.Map // registration → int
	writers  sync.Map // int → *writerSchema
	requests singleflight.Group
}

type registration struct{ subject, schema string }

// register returns the ID of a schema under a subject.
func (r *registry) register(ctx context.Context, subject, text string) (int, error) {
	key := registration{subject, text}
	if id, ok := r.ids.Load(key); ok {
		return id.(int), nil
	}
	id, err := r.requestID(ctx, subject, sr.Schema{Schema: text})
	if err != nil {
		return 0, fmt.Errorf("subject %q in the schema registry: %w", subject, err)
	}
	r.ids.Store(key, id)
	return id, nil
}

func (r *registry) requestID(ctx context.Context, subject string, schema sr.Schema) (int, error) {
	if !r.readOnly {
		const assignedByRegistry = -1
		return r.client.RegisterSchema(ctx, subject, schema, assignedByRegistry, assignedByRegistry)
	}
	found, err := r.client.LookupSchema(ctx, subject, schema)
	if hasCode(err, sr.ErrSubjectNotFound) || hasCode(err, sr.ErrSchemaNotFound) {
		err = fmt.Errorf("%w: register the schema, or set schema_registry.register to true", err)
	}
	return found.ID, err
}

// writerOf returns the schema of the record in a payload, and the record's bytes. The error is
// [event.Unavailable] unless the payload is its cause.
func (r *registry) writerOf(payload []byte) (record, []byte, error) {
	id, body, err := new(sr.ConfluentHeader).DecodeID(payload)
	if err != nil {
		return record{}, nil, event.Disclose(errors.New("the payload is not in Confluent's wire format, which begins with a zero byte and a schema ID"))
	}
	writer, err := r.writer(id)
	if err != nil {
		return record{}, nil, event.Disclose(fmt.Errorf("schema %d in the schema registry: %w", id, err))
	}
	if !writer.union {
		return writer.records[0], body, nil
	}
	branch, n := binary.Varint(body)
	if n <= 0 || branch < 0 || branch >= int64(len(writer.records)) {
		return record{}, nil, event.Disclose(fmt.Errorf("the payload does not select a branch of the union with the schema ID %d", id))
	}
	return writer.records[branch], body[n:], nil
}

func (r *registry) writer(id int) (*writerSchema, error) {
	if writer, ok := r.writers.Load(id); ok {
		return writer.(*writerSchema), nil
	}
	writer, err, _ := r.requests.Do(strconv.Itoa(id), func() (any, error) {
		ctx := context.Background() // a codec gets no context; the HTTP client has a timeout
		schema, err := r.client.SchemaByID(ctx, id)
		switch {
		case hasCode(err, sr.ErrSchemaNotFound):
			return nil, err
		case err != nil:
			return nil, event.Unavailable(err)
		}
		writer, err := r.parse(ctx, schema)
		if err == nil {
			r.writers.Store(id, writer)
		}
		return writer, err
	})
	if err != nil {
		return nil, err
	}
	return writer.(*writerSchema), nil
}

// recordsOf returns the records in all versions of a subject, newest first.
func (r *registry) recordsOf(ctx context.Context, subject string) ([]record, error) {
	versions, err := r.client.Schemas(ctx, subject)
	if hasCode(err, sr.ErrSubjectNotFound) { // no producer has started yet
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("subject %q in the schema registry: %w", subject, err)
	}
	slices.SortFunc(versions, func(a, b sr.SubjectSchema) int { return b.Version - a.Version })
	var records []record
	for _, v := range versions {
		writer, err := r.parse(ctx, v.Schema)
		switch {
		case err == nil:
			r.writers.LoadOrStore(v.ID, writer)
			records = append(records, writer.records...)
		case records == nil || errors.Is(err, event.ErrUnavailable): // events of an old, unreadable version may be long gone
			return nil, fmt.Errorf("version %d of subject %q: %w", v.Version, subject, err)
		}
	}
	return records, nil
}

// parse parses a schema from the registry, together with the schemas that it references.
func (r *registry) parse(ctx context.Context, schema sr.Schema) (*writerSchema, error) {
	parsed, err := r.parseInto(ctx, new(avro.SchemaCache), make(map[sr.SchemaReference]bool), schema)
	if err != nil {
		return nil, err
	}
	return newWriterSchema(parsed)
}

func (r *registry) parseInto(ctx context.Context, cache *avro.SchemaCache, seen map[sr.SchemaReference]bool, schema sr.Schema) (*avro.Schema, error) {
	if schema.Type != sr.TypeAvro {
		return nil, fmt.Errorf("its type is %s, not Avro", schema.Type)
	}
	for _, ref := range schema.References {
		if seen[ref] {
			continue
		}
		seen[ref] = true
		referenced, err := r.client.SchemaByVersion(ctx, ref.Subject, ref.Version)
		if err != nil {
			return nil, event.Unavailable(fmt.Errorf("reference to subject %q: %w", ref.Subject, err))
		}
		if _, err := r.parseInto(ctx, cache, seen, referenced.Schema); err != nil {
			return nil, err
		}
	}
	return cache.Parse(schema.Schema)
}

func hasCode(err error, code *sr.Error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	return ok && response.ErrorCode == code.Code
}

// isOutage reports whether the registry was unreachable or overloaded. Any other response, such as
// a rejected password, is a mistake that should stop a rollout.
func isOutage(err error) bool {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusTooManyRequests
	}
	_, failed := errors.AsType[*url.Error](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return failed && !untrusted
}
