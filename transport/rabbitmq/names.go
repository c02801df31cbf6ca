package rabbitmq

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

const (
	maxName    = 255
	nameRemedy = "use up to 255 letters, digits and _ . : -, and do not start with a dot or with amq."
)

var namePattern = regexp.MustCompile(`^[\w:-][\w.:-]*$`)

func validName(name string) bool {
	return len(name) <= maxName && namePattern.MatchString(name) && !strings.HasPrefix(name, "amq.")
}

func checkName(kind, name string) error {
	if !validName(name) {
		return fmt.Errorf("%s %.300q has an invalid name: %s", kind, name, nameRemedy)
	}
	return nil
}

func (s *Settings) exchange(topic string) string { return cmp.Or(s.Topics[topic], s.Prefix+topic) }

func (s *Settings) queue(topic, group string) string {
	return cmp.Or(s.Groups[topic+"/"+group], s.Groups[group], s.Prefix+topic+"_"+group)
}

// Names returns the exchanges of topics, and the queues that the setting groups lists; see
// [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) {
	topics = map[string]string{"*": s.Prefix + "*"}
	maps.Copy(topics, s.Topics)
	if len(s.Groups) > 0 {
		groups = make(map[string]string)
	}
	for key, name := range s.Groups {
		if !strings.Contains(key, "/") {
			key = "*/" + key
		}
		groups[key] = name
	}
	return topics, groups
}

// checkListed checks the names of the setting topics or groups.
func checkListed(setting string, listed map[string]string) error {
	var errs []error
	owners := make(map[string]string)
	for _, own := range slices.Sorted(maps.Keys(listed)) {
		name, key := listed[own], setting+"."+own
		if other, taken := owners[name]; taken {
			errs = append(errs, &transport.SettingError{Key: key, Problem: fmt.Sprintf("%.80q is also the name of %.80q", name, other), Remedy: "give each its own name"})
		} else if !validName(name) {
			errs = append(errs, &transport.SettingError{Key: key, Problem: fmt.Sprintf("%.80q is not a valid name", name), Remedy: nameRemedy})
		}
		owners[name] = own
	}
	return errors.Join(errs...)
}

func sharedQueueError(q queue, otherTopic string) error {
	return fmt.Errorf("topics %q and %q would share queue %q: name a queue for each in groups, with a key such as %s/<group>", otherTopic, q.topic, q.name, q.topic)
}
