package config

import (
	"strings"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/topicnames"
)

// Encryption configures the encrypted payloads of one topic; see [event.Topic.WithEncryption].
type Encryption struct {
	Keys        string `config:"keys,required" doc:"Directory with one file per encryption key. Producers also need a file named current that contains the name of the key for new events. The directory is read only when a key is needed, so relays and the CLI work without it."`
	AcceptPlain bool   `config:"accept_plain" doc:"Do not report unencrypted events, for example because one of the topic's producers intentionally does not encrypt. Default: they are handled, and the health check and seambus status report their producer."`
}

// encrypted returns an option for each encrypted topic.
func encrypted[O any](c *Config, with func(topic string, keys event.Keys) O) (opts []O) {
	for topic, e := range c.Encryption {
		keys := event.KeyFiles(e.Keys)
		if kit := c.in().kit; kit != nil {
			keys = kit.Keys
			c.leaveOutOfTest(topic)
		}
		if e.AcceptPlain {
			keys = event.AcceptPlain(keys)
		}
		if topicnames.Check("topic", topic) == nil { // checkEncryption reports the others
			opts = append(opts, with(topic, keys))
		}
	}
	return opts
}

// leaveOutOfTest lets a test of the kit run without the package that declares an encrypted topic. A name
// that is similar to a declared topic stays an error.
func (c *Config) leaveOutOfTest(topic string) {
	for _, u := range topicnames.NewSetting(topicnames.Encryption, c.Encryption).Unknown(topicnames.Topics()) {
		if u.Topic == topic && u.Similar == "" {
			topicnames.Add(topic)
		}
	}
}

func (c *Config) checkEncryption() {
	for topic, e := range c.Encryption {
		if topicnames.Check("topic", topic) != nil {
			c.wrong("is not a valid topic name", "write up to 30 lower-case letters, digits and -"+otherNames, "encryption", topic)
		}
		path := []string{"encryption", topic, "keys"}
		if c.in().file.Has(path...) && (e.Keys == "" || isKey(e.Keys)) { // errors quote the directory
			c.wrong("is not a directory", "save the key in a file, and write the path of its directory", path...)
		}
	}
}

// isKey reports whether text looks like 32 bytes in base64 or hex.
func isKey(text string) bool {
	return len(text) == 44 && strings.HasSuffix(text, "=") || len(text) == 64 && strings.Trim(text, "0123456789abcdefABCDEF") == ""
}
