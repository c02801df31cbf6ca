package claimcheck

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/payload"
)

// A reference replaces the payload and the content type of a message; all other headers stay. No codec
// has its content type, so a consumer that cannot resolve it dead-letters the event.
//
// In case a decoder ignores the content type, the marker makes the body invalid as JSON and as
// protobuf, where its first byte has an undefined wire type.
const marker = "offloaded-payload/1 "

// reference is the JSON that follows the marker.
type reference struct {
	Object      string `json:"object"`
	Size        int    `json:"size"`
	SHA256      string `json:"sha256"`
	ContentType string `json:"content_type,omitempty"`
}

// IsReference reports whether msg contains a reference instead of its payload.
func IsReference(msg *message.Message) bool {
	return msg.Metadata[header.ContentType] == header.ReferenceType
}

// Size returns the size of the payload that a reference stands for, or zero if it is invalid.
func Size(msg *message.Message) int {
	ref, _ := parseReference(msg)
	return ref.Size
}

func newReference(owner, topic string, msg *message.Message, now time.Time) reference {
	digest := digestOf(msg.Payload)
	name := fmt.Sprintf("%s%s-%s-%s-%s.bin", PrefixOf(cmp.Or(msg.Metadata[event.MetaID], msg.UUID)), now.UTC().Format(dayLayout), owner, digest[:nameDigestDigits], TopicName(topic))
	return reference{Object: name, Size: len(msg.Payload), SHA256: digest, ContentType: msg.Metadata[header.ContentType]}
}

var errInvalid = event.Contract(event.Disclose(errors.New("the reference to the payload is invalid, or comes from a newer release")))

// parseReference accepts only object names of this package, so a message cannot make a consumer read
// anything else from its bucket.
func parseReference(msg *message.Message) (ref reference, _ error) {
	text, marked := bytes.CutPrefix(msg.Payload, []byte(marker))
	if !marked || json.Unmarshal(text, &ref) != nil || !objectName.MatchString(ref.Object) ||
		len(ref.SHA256) != 2*sha256.Size || ref.Size < 0 || ref.Size > payload.MaxBytes || ref.ContentType == header.ReferenceType {
		return reference{}, errInvalid
	}
	return ref, nil
}

func (r reference) matches(data []byte) bool {
	return len(data) == r.Size && digestOf(data) == r.SHA256
}

// hasCopy reports whether name is that of another object with the same content.
func (r reference) hasCopy(name string) bool {
	return name != r.Object && objectName.MatchString(name) && strings.Contains(name, "-"+r.SHA256[:nameDigestDigits]+"-")
}

// replace returns a copy of msg that contains r.
func (r reference) replace(msg *message.Message) *message.Message {
	text, _ := json.Marshal(r) //nolint:errchkjson // it contains only strings and a number
	out := message.NewMessageWithContext(msg.Context(), msg.UUID, append([]byte(marker), text...))
	maps.Copy(out.Metadata, msg.Metadata)
	out.Metadata[header.ContentType] = header.ReferenceType
	return out
}

// restore is the reverse of replace.
func (r reference) restore(msg *message.Message, data []byte) {
	msg.Metadata, msg.Payload = maps.Clone(msg.Metadata), data
	if msg.Metadata[header.ContentType] = r.ContentType; r.ContentType == "" {
		delete(msg.Metadata, header.ContentType)
	}
}

// An object's name is seambus/<hash of the event ID>-<day>-<owner>-<digest>-<topic>.bin. An erasure finds
// objects by the ID, and a sweep needs only the rest of the name. A later upload of the same event, as in a
// replay, has another day, so a sweep cannot delete it by mistake.
const (
	namePrefix       = "seambus/"
	dayLayout        = "20060102"
	ownerDigits      = 12
	nameDigestDigits = 32
	topicSyntax      = `[A-Za-z0-9._-]{1,100}`
	nameSyntax       = `\A` + namePrefix + `[0-9a-f]{2}/[0-9a-f]{30}-([0-9]{8})-([0-9a-f]{12})-[0-9a-f]{32}-(` + topicSyntax + `)\.bin`
)

var (
	objectName = regexp.MustCompile(nameSyntax + `\z`)
	// storedName also matches the temporary file that an interrupted upload leaves in a directory.
	storedName = regexp.MustCompile(nameSyntax + `(?:\.[0-9a-f]+\.tmp)?\z`)
	plainTopic = regexp.MustCompile(`\A` + topicSyntax + `\z`)
)

// PrefixOf returns the prefix of the objects of all events with this ID. The slash spreads the files of a
// directory over 256 subdirectories.
func PrefixOf(id string) string {
	h := hash(id, 32)
	return namePrefix + h[:2] + "/" + h[2:] + "-"
}

// TopicName returns a topic as it appears in [Object].
func TopicName(topic string) string {
	if plainTopic.MatchString(topic) {
		return topic
	}
	return hash(topic, 32) // another program may have written any name into the outbox
}

// Object is what the name of an object says about it.
type Object struct {
	Topic string
	owner string
	day   time.Time
}

// ParseName returns false if name is not that of a payload.
func ParseName(name string) (Object, bool) {
	m := storedName.FindStringSubmatch(name)
	if m == nil {
		return Object{}, false
	}
	day, err := time.Parse(dayLayout, m[1])
	return Object{day: day, owner: m[2], Topic: m[3]}, err == nil
}

func digestOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func hash(text string, digits int) string { return digestOf([]byte(text))[:digits] }
