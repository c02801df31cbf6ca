package avroevent

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
)

// memoryClient is the schema registry of the test kit. It has no subjects, so tests that register
// different versions of a schema do not affect each other.
type memoryClient struct{}

// memorySchemas is shared by the whole process, so that IDs survive a simulated crash and work
// across services. A schema's ID is its index plus one.
var memorySchemas struct {
	sync.Mutex

	texts []string
}

func (memoryClient) RegisterSchema(_ context.Context, _ string, s sr.Schema, _, _ int) (int, error) {
	memorySchemas.Lock()
	defer memorySchemas.Unlock()
	if !slices.Contains(memorySchemas.texts, s.Schema) {
		memorySchemas.texts = append(memorySchemas.texts, s.Schema)
	}
	return slices.Index(memorySchemas.texts, s.Schema) + 1, nil
}

func (memoryClient) SchemaByID(_ context.Context, id int) (sr.Schema, error) {
	memorySchemas.Lock()
	defer memorySchemas.Unlock()
	if id < 1 || id > len(memorySchemas.texts) {
		return sr.Schema{}, &sr.ResponseError{StatusCode: http.StatusNotFound, ErrorCode: sr.ErrSchemaNotFound.Code, Message: sr.ErrSchemaNotFound.Description}
	}
	return sr.Schema{Schema: memorySchemas.texts[id-1]}, nil
}

func (memoryClient) Schemas(context.Context, string) ([]sr.SubjectSchema, error) { return nil, nil }

func (memoryClient) LookupSchema(context.Context, string, sr.Schema) (sr.SubjectSchema, error) {
	return sr.SubjectSchema{}, errors.ErrUnsupported
}

func (memoryClient) SchemaByVersion(context.Context, string, int) (sr.SubjectSchema, error) {
	return sr.SubjectSchema{}, errors.ErrUnsupported
}
