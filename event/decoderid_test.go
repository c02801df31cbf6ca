package event_test

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/uuid"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

func TestAnIDThatADecoderBuildsFromAnEmptyUUIDIsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		uuid    string
		id      func(*message.Message) string
		refused bool
	}{
		"a prefix":                   {"", func(m *message.Message) string { return "legacy-" + m.UUID }, true},
		"a prefix that the body has": {"", func(m *message.Message) string { return "order-" + m.UUID }, true},
		"the body and the UUID":      {"", func(m *message.Message) string { return string(m.Payload) + m.UUID }, true},
		"a path":                     {"", func(m *message.Message) string { return path.Join("orders", m.UUID) }, true},
		"a path around it":           {"", func(m *message.Message) string { return path.Join("orders", m.UUID, "v1") }, true},
		"a digest":                   {"", func(m *message.Message) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(m.UUID))) }, true},
		"a parsed UUID":              {"", func(m *message.Message) string { id, _ := uuid.Parse(m.UUID); return id.String() }, true},
		"from a UUID":                {"u1", func(m *message.Message) string { return "legacy-" + m.UUID }, false},
		"from the body":              {"", func(m *message.Message) string { return "legacy-" + string(m.Payload) }, false},
		"the body in its place":      {"", func(m *message.Message) string { return "legacy-" + cmp.Or(m.UUID, string(m.Payload)) }, false},
		"a nil UUID of its own":      {"", func(m *message.Message) string { return uuid.Nil.String() + cmp.Or(m.UUID, "41") }, false},
		"a nil UUID in its place":    {"", func(m *message.Message) string { return cmp.Or(m.UUID, uuid.Nil.String()+"/41") }, false},
		"a short id that the prefix has": {"", func(m *message.Message) string {
			return map[bool]string{true: "24", false: "shop-2024-" + m.UUID}[m.UUID == ""]
		}, false},
		"a header in its place": {"", func(m *message.Message) string { return cmp.Or(m.UUID, m.Metadata["event_id"]) }, false},
		"a random one":          {"", func(*message.Message) string { return event.NewID() }, false},
	} {
		msg := message.NewMessage(c.uuid, []byte("order-41"))
		msg.Metadata["event_id"] = "7"
		event.Attach(msg, func(m *message.Message) (*event.Envelope, error) { return &event.Envelope{ID: c.id(m)}, nil })
		if _, err := event.Of(msg); errors.Is(err, event.ErrContract) != c.refused || c.refused && !strings.Contains(err.Error(), "has no UUID") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOnSQSNoFallbackOfADecoderReplacesTheChoiceOfAnID(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		id      func(*message.Message) string
		refused bool
	}{
		"a placeholder":             {func(m *message.Message) string { return cmp.Or(m.UUID, "unknown") }, true},
		"a padded UUID":             {func(m *message.Message) string { return fmt.Sprintf("l-%036s", m.UUID) }, true},
		"the body in its place":     {func(m *message.Message) string { return cmp.Or(m.UUID, string(m.Payload)) }, true},
		"a random one in its place": {func(m *message.Message) string { return cmp.Or(m.UUID, event.NewID()) }, true},
		"a digest of that": {func(m *message.Message) string {
			return fmt.Sprintf("%x", sha256.Sum256([]byte(cmp.Or(m.UUID, event.NewID()))))
		}, true},
		"a parsed deduplication id": {func(m *message.Message) string { n, _ := strconv.Atoi(m.UUID); return strconv.Itoa(n) }, true},
		"a parsed message id":       {func(m *message.Message) string { id, _ := uuid.Parse(m.UUID); return id.String() }, true},
		"always a random one":       {func(*message.Message) string { return event.NewID() }, false},
		"the body alone":            {func(m *message.Message) string { return string(m.Payload) }, false},
		"the body first":            {func(m *message.Message) string { return cmp.Or(string(m.Payload), m.UUID) }, false},
	} {
		msg := message.NewMessage("", []byte("order-41"))
		msg.Metadata[header.SQSMessageID], msg.Metadata[header.SQSDedupID] = "0b1f6c1e-6f0a-4d53-9a55-3c1d2e7f8a90", "1041"
		event.Attach(msg, func(m *message.Message) (*event.Envelope, error) { return &event.Envelope{ID: c.id(m)}, nil })
		if _, err := event.Of(msg); errors.Is(err, event.ErrContract) != c.refused || c.refused && !strings.Contains(err.Error(), "deduplication_ids") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
