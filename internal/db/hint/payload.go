package hint

import (
	"strconv"
	"strings"
)

// A payload has the schema, the sender and the parts in its first word, and then the subjects:
//
//	@5f2c01aa:K3QX7BMZ2D:4,11 orders bills
//
// Releases up to v0.7.0 use the same channels. Their transport sql sends and expects a sender and then
// topics, and their relays read after any payload. But their watchers expect a subject alone, and their
// relays look for released ranges only after an empty payload. So a hint for [Anything] is followed by an
// echo: a second notification with only its subject. This release skips the echo.

// maxPayload is below PostgreSQL's limit of 8000 bytes.
const maxPayload = 7900

// message is the content of one notification.
type message struct {
	schema string // empty if it is unknown
	sender string // empty for an earlier release
	hints  []Hint
}

// encode returns the payload and its echoes.
func (m message) encode() []string {
	var parts, subjects []string
	for _, h := range m.hints {
		parts = append(parts, strconv.FormatUint(uint64(h.Parts), 16))
		subjects = append(subjects, h.Subject)
	}
	payload := "@" + m.schema + ":" + m.sender + ":" + strings.Join(parts, ",") + " " + strings.Join(subjects, " ")
	if len(payload) > maxPayload || strings.Count(payload, " ") != len(subjects) {
		m.hints = []Hint{everything}
		return m.encode()
	}
	return append([]string{payload}, m.echoes()...)
}

// echoes returns the payloads that follow that of m.
func (m message) echoes() (payloads []string) {
	for _, h := range m.hints {
		if m.sender != "" && h.Parts == Anything {
			payloads = append(payloads, h.Subject)
		}
	}
	return payloads
}

// decode accepts any text. The less it understands, the more the receivers read.
func decode(payload string) message {
	words := strings.Split(payload, " ")
	head, subjects := strings.Split(words[0], ":"), words[1:]
	schema, current := strings.CutPrefix(head[0], "@")
	if !current || len(head) < 3 { // a later release may add fields
		return message{hints: decodeEarlier(words[0], subjects)}
	}
	m := message{schema: schema, sender: head[1]}
	numbers := strings.Split(head[2], ",")
	for i, number := range numbers {
		parts, err := strconv.ParseUint(number, 16, 64)
		if err != nil || len(numbers) != len(subjects) {
			return message{hints: []Hint{everything}}
		}
		m.hints = append(m.hints, Hint{subjects[i], Parts(parts)})
	}
	return m
}

// decodeEarlier returns the hints of a release up to v0.7.0.
func decodeEarlier(first string, topics []string) (hints []Hint) {
	for _, topic := range topics {
		hints = append(hints, Hint{topic, Anything})
	}
	switch {
	case hints != nil:
		return hints
	case first == "", strings.Contains(first, "/"): // released ranges, or the topic and group of watchers
		return []Hint{{first, Anything}}
	default: // only a sender
		return []Hint{{Parts: AllParts}}
	}
}
