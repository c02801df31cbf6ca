package event

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
)

// Prefixes that show how another producer's message carries its event.
const (
	attributePrefix = "ce_"
	structuredMedia = "application/cloudevents"
	packedPrefix    = "_seambus_" // of attributes in which transport/sqs encodes data that SQS does not allow
)

var byteOrderMark = []byte("\ufeff")

// binaryMode returns the event in msg as metadata and data of CloudEvents' binary mode, which this
// module sends. It converts two other forms: notifications that SNS wraps if raw message delivery
// is off, and CloudEvents' structured mode in JSON. It returns every other message unchanged.
func binaryMode(msg *message.Message) (message.Metadata, []byte, error) {
	md, data := msg.Metadata, []byte(msg.Payload)
	if n := readNotification(md, data); n != nil {
		var err error
		if md, data, err = n.unwrap(md); err != nil {
			return nil, nil, fmt.Errorf("notification of SNS topic %.80q: %w", n.TopicArn, err)
		}
	}
	structured, err := isStructured(md, data)
	if err == nil && structured {
		md, data, err = unwrapStructured(md, data)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("CloudEvent in structured mode: %w", err)
	}
	return md, data, nil
}

// mayWrapEvent reports whether the payload may hold the event's attributes: the metadata names no
// event type, and the payload contains text. This cheap check avoids parsing every payload.
func mayWrapEvent(md message.Metadata, data []byte, text string) bool {
	return md[header.Type] == "" && md[MetaSpecVersion] == "" && bytes.Contains(data, []byte(text))
}

// notification is the JSON in which SNS wraps a message if the subscription has no raw message
// delivery.
type notification struct {
	Type              string                           `json:"Type"`
	MessageID         string                           `json:"MessageId"`
	TopicArn          string                           `json:"TopicArn"`
	Message           *string                          `json:"Message"`
	MessageAttributes map[string]notificationAttribute `json:"MessageAttributes"`
}

type notificationAttribute struct {
	Type  string `json:"Type"`
	Value string `json:"Value"`
}

// readNotification returns the notification in data, or nil if data is not one.
func readNotification(md message.Metadata, data []byte) *notification {
	if !mayWrapEvent(md, data, `"TopicArn"`) {
		return nil
	}
	n := new(notification)
	if json.Unmarshal(data, n) != nil || n.Type != "Notification" || n.TopicArn == "" || n.Message == nil {
		return nil
	}
	return n
}

func (n *notification) unwrap(outer message.Metadata) (message.Metadata, []byte, error) {
	md := maps.Clone(outer)
	if md == nil {
		md = make(message.Metadata)
	}
	md[MetaID] = cmp.Or(md[MetaID], n.MessageID)
	for name, a := range n.MessageAttributes {
		if strings.HasPrefix(name, packedPrefix) {
			return nil, nil, fmt.Errorf("attribute %s can be read with raw message delivery only: enable it for the subscription", name)
		}
		md[name] = a.Value
		if strings.HasPrefix(a.Type, "Binary") {
			value, err := base64.StdEncoding.DecodeString(a.Value)
			if err != nil {
				return nil, nil, fmt.Errorf("attribute %.80q is not base64", name)
			}
			md[name] = string(value)
		}
	}
	return md, []byte(*n.Message), nil
}

// isStructured reports whether data is a CloudEvent in structured mode. The content type says so.
// If there is no content type or it is plain JSON, and the metadata has no event type, isStructured
// looks at the data. This happens on SQS and SNS.
func isStructured(md message.Metadata, data []byte) (bool, error) {
	contentType := strings.ToLower(md[header.ContentType])
	if !strings.HasPrefix(contentType, structuredMedia) {
		if contentType != "" && !isJSON(contentType) || !mayWrapEvent(md, data, `"specversion"`) {
			return false, nil
		}
		var e struct {
			SpecVersion string `json:"specversion"`
			ID          string `json:"id"`
			Type        string `json:"type"`
		}
		return json.Unmarshal(trimMark(data), &e) == nil && e.SpecVersion != "" && e.ID != "" && e.Type != "", nil
	}
	switch media, _, err := mime.ParseMediaType(contentType); {
	case err != nil:
		return false, fmt.Errorf("%s is %.80q: %w", header.ContentType, contentType, err)
	case media != structuredMedia+"+json" && media != structuredMedia:
		return false, fmt.Errorf("%s is %.80q, want %s+json", header.ContentType, media, structuredMedia)
	}
	return true, nil
}

// unwrapStructured turns a CloudEvent in JSON into metadata and data. Metadata of the message
// itself stays, unless the CloudEvent has the same attribute.
func unwrapStructured(outer message.Metadata, text []byte) (message.Metadata, []byte, error) {
	var fields map[string]json.RawMessage
	if err := (JSON{}).Unmarshal(text, &fields); err != nil {
		return nil, nil, err
	}
	md := maps.Clone(outer)
	delete(md, header.ContentType)
	if md == nil {
		md = make(message.Metadata)
	}
	for name, value := range fields {
		if name == "data" || name == "data_base64" || string(value) == "null" {
			continue
		}
		s, err := attributeText(value)
		if err != nil {
			return nil, nil, fmt.Errorf("attribute %.80q: %w", name, err)
		}
		if name == "datacontenttype" {
			md[header.ContentType] = s
		} else {
			md[attributePrefix+name] = s
		}
	}
	data, err := dataOf(fields, md[header.ContentType])
	return md, data, err
}

func attributeText(value json.RawMessage) (string, error) {
	switch value[0] {
	case '"':
		var s string
		err := json.Unmarshal(value, &s)
		return s, err
	case '{', '[':
		return "", errors.New("want a string, a number or a boolean")
	default:
		return string(value), nil
	}
}

// dataOf returns the event's data. Base64 is decoded, a JSON value is copied as written, and a
// string that is not JSON becomes its text.
func dataOf(fields map[string]json.RawMessage, contentType string) ([]byte, error) {
	data, encoded := fields["data"], fields["data_base64"]
	switch {
	case len(encoded) > 0 && string(encoded) != "null":
		if len(data) > 0 && string(data) != "null" {
			return nil, errors.New("data and data_base64 are both set, want only one")
		}
		var decoded []byte
		if json.Unmarshal(encoded, &decoded) != nil {
			return nil, errors.New("data_base64 is not base64")
		}
		return decoded, nil
	case len(data) > 0 && data[0] == '"' && !isJSON(contentType):
		s, err := attributeText(data)
		return []byte(s), err
	default:
		return data, nil
	}
}

// isJSON reports whether contentType means JSON. An empty content type means JSON too, as
// CloudEvents defines for structured mode.
func isJSON(contentType string) bool {
	media, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	media = strings.TrimSpace(media)
	return media == "" || strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json")
}

// trimMark removes the byte-order mark that some producers write before JSON.
func trimMark(text []byte) []byte { return bytes.TrimPrefix(text, byteOrderMark) }
