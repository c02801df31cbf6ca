package middleware

import (
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
)

// Key identifies an event within a group. Stores of handled ids and attempt counts use it.
type Key struct {
	Group  string
	Source string
	ID     string
	Topic  string // ids are unique in their topic
}

// KeyOf returns the key under which the attempts of msg are counted. It uses the UUID if msg is not a valid envelope, so that contract
// breaks are counted too. If msg has neither id nor UUID, the ID is empty. Such keys are all equal,
// so stores must not remember them.
func KeyOf(msg *message.Message) Key { return Key(consume.KeyOf(msg)) }
