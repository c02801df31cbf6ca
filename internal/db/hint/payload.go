package hint

import (
	"strconv"
	"strings"
)

// A payload has the schema, the sender and the parts in its first word, and then the subjects:
//
//	@5f2c01aa:K3QX7BMZ2D:4,11 orders bills

// maxPayload is below PostgreSQL's limit of 8000 bytes.
const maxPayload = 7900

// message is the content of one notification.
type message struct {
	schema string // empty if it is unknown
	sender string // empty if it is unknown
	hints  []Hint
}

// encode returns the payload.
func (m message) encode() string {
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
	return payload
}

// decode accepts any text. The less it understands, the more the receivers read.
func decode(payload string) message {
	words := strings.Split(payload, " ")
	head, subjects := strings.Split(words[0], ":"), words[1:]
	schema, current := strings.CutPrefix(head[0], "@")
	if !current || len(head) < 3 { // a later release may add fields
		return message{hints: []Hint{everything}}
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
