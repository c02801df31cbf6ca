package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/seambus/seambus/event"
)

const (
	sagaGroup = "timer"
	// writesGroup uses pgxbus.Writes. If it exists, producers record half of their keys with pgxoutbox.Send.
	writesGroup = "writes"
)

var (
	groups = strings.Fields(os.Getenv("SERVICE_GROUPS"))
	// singleGroups handle one event at a time.
	singleGroups = slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return g == "batch" || g == sagaGroup || g == writesGroup })
	// rejectedKey is a key whose events fail permanently in the group single.
	rejectedKey = os.Getenv("SERVICE_REJECTED_KEY")
	// delayedKeys are keys whose events wait for an hour in the group single.
	delayedKeys = strings.Fields(os.Getenv("SERVICE_DELAYED_KEYS"))
	// slow is true if each call in the single groups takes slowCall.
	slow = os.Getenv("SERVICE_SLOW") != ""
	// largeKey is a key whose events have more than 32 kB.
	largeKey = os.Getenv("SERVICE_LARGE_KEY")
	// hasVersions is true if the events are of the type counted.
	hasVersions = os.Getenv("SERVICE_VERSIONS") != ""
	// countsIDs is true if their ids are built from their versions.
	countsIDs = os.Getenv("SERVICE_COUNTED_IDS") != ""
)

var orders = newTopic()

// newTopic lists one type, because each group needs a handler for each type.
func newTopic() *event.Topic {
	if hasVersions {
		return event.NewTopic("orders", counted{})
	}
	return event.NewTopic("orders", changed{})
}

// order is changed or counted. Its name is unique even if its id is not.
type order interface {
	event.Event
	name() string
	EventID() string
	PartitionKey() string
}

// changed has no version, so that the inbox cannot hide a wrong order.
type changed struct {
	ID      string `json:"id"`
	Key     string `json:"key"`
	Padding string `json:"padding,omitempty"`
}

func newChanged(key string) changed {
	e := changed{ID: rand.Text(), Key: key}
	if key == largeKey {
		e.Padding = strings.Repeat("x", 32<<10)
	}
	return e
}

func (e changed) name() string         { return e.ID }
func (changed) EventType() string      { return "order.changed" }
func (e changed) EventID() string      { return e.ID }
func (e changed) PartitionKey() string { return e.Key }

// counted has a version from the producer's database, so a restore takes it back.
type counted struct {
	changed

	Version uint64 `json:"version"`
}

func (counted) EventType() string          { return "order.counted" }
func (e counted) AggregateVersion() uint64 { return e.Version }

func (e counted) EventID() string {
	if countsIDs {
		return fmt.Sprint(e.Key, "-", e.Version)
	}
	return e.ID
}
