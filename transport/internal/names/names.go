// Package names maps the program's names of topics and groups to those on a broker.
package names

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/transport"
)

// Map has the settings prefix, topics and groups. The prefix applies to the names that are not listed.
type Map struct {
	Prefix         string
	Topics, Groups map[string]string
}

// Topic returns the broker's name of a topic.
func (m Map) Topic(own string) string { return cmp.Or(m.Topics[own], m.Prefix+own) }

// Group returns the broker's name of a group.
func (m Map) Group(own string) string { return cmp.Or(m.Groups[own], m.Prefix+own) }

// OwnTopic is the reverse of [Map.Topic].
func (m Map) OwnTopic(name string) string { return m.own(m.Topics, name) }

// OwnGroup is the reverse of [Map.Group].
func (m Map) OwnGroup(name string) string { return m.own(m.Groups, name) }

func (m Map) own(listed map[string]string, name string) string {
	for own, other := range listed {
		if other == name {
			return own
		}
	}
	return strings.TrimPrefix(name, m.Prefix)
}

// Describe returns the result of [transport.Namer].
func (m Map) Describe() (topics, groups map[string]string) {
	groups = map[string]string{"*": m.Prefix + "*"}
	for own, name := range m.Groups {
		groups["*/"+own] = name
	}
	return Topics(m.Topics, m.Prefix+"*"), groups
}

// Topics returns the first result of [transport.Namer] for topics that are listed, or else follow pattern.
func Topics(listed map[string]string, pattern string) map[string]string {
	topics := map[string]string{"*": pattern}
	maps.Copy(topics, listed)
	return topics
}

var (
	kafkaPrefix = regexp.MustCompile(`^[A-Za-z0-9._-]{0,100}$`)
	kafkaTopic  = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	kafkaGroup  = regexp.MustCompile(`^[[:print:]]{1,255}$`)
)

// CheckForKafka returns an error for a prefix or a listed name that Kafka refuses, and for a name
// that is listed twice.
func (m Map) CheckForKafka() error {
	return errors.Join(Check("prefix", m.Prefix, kafkaPrefix), CheckList("topics", m.Topics, kafkaTopic), CheckList("groups", m.Groups, kafkaGroup))
}

// CheckList checks the setting key, which maps names of the program to those on the broker.
func CheckList(key string, listed map[string]string, valid *regexp.Regexp) error {
	var errs []error
	owners := make(map[string]string)
	for _, own := range slices.Sorted(maps.Keys(listed)) {
		name := listed[own]
		errs = append(errs, Check(key+"."+own, name, valid))
		if other, taken := owners[name]; taken {
			errs = append(errs, &transport.SettingError{
				Key: key + "." + own, Problem: fmt.Sprintf("%.80q is also the name of %.80q", name, other), Remedy: "give each its own name",
			})
		}
		owners[name] = own
	}
	return errors.Join(errs...)
}

// Check checks the value of the setting key.
func Check(key, name string, valid *regexp.Regexp) error {
	if valid.MatchString(name) {
		return nil
	}
	return &transport.SettingError{Key: key, Problem: fmt.Sprintf("%.80q is not a valid name", name), Remedy: "it must match " + valid.String()}
}

// OnKafka returns the result of [transport.Identifier]. Both transports for Kafka must give the same one.
func (m Map) OnKafka(cluster, topic, group string) transport.Identity {
	id := "kafka " + cluster + " " + m.Topic(topic)
	return transport.Identity{Topic: id, Group: id + " " + m.Group(group)}
}
