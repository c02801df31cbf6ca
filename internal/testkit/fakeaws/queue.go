package fakeaws

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the checksum of SQS
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

type queue struct {
	name    string
	url     string
	arn     string
	attrs   attributes
	created time.Time
	deleted time.Time // zero while it exists
	lingers time.Time // until this time a deleted queue accepts messages

	messages []*message          // in order
	groups   map[string]*group   // those with messages
	byAge    []*group            // the group with the oldest message is first
	inFlight map[string]*message // by receipt handle
	delayed  []*message          // not yet available for their first receive

	dedup     dedup
	attempts  map[string][]*message // the answers of receives, by attempt id
	abandoned []poll                // long polls whose callers have gone
	quota     quota
	past      []count
	changed   chan struct{} // closed and replaced when something may have become visible
}

type group struct {
	messages []*message // in order
	inFlight int
}

type message struct {
	serial   int
	id       string
	body     string
	md5      string
	attrs    map[string]sqstypes.MessageAttributeValue
	group    string
	dedup    string
	sent     time.Time
	first    time.Time // when it was first received
	current  time.Time // when its 12 hours began
	visible  time.Time
	receives int
	receipt  string // empty unless it is in flight
	attempt  string // the id of its last receive
	standard bool   // it is in a standard queue, where group and dedup are its own and hidden
}

// text returns the name of a message in tests: its Watermill UUID, or without one its body.
func (m *message) text() string {
	if a, ok := m.attrs["_watermill_message_uuid"]; ok && a.StringValue != nil {
		return *a.StringValue
	}
	return m.body
}

func (m *message) sequence() string { return fmt.Sprintf("%020d", m.serial) }

// dedupByContent gives a message without a deduplication id the hash of its body, if attrs say so.
func (m *message) dedupByContent(attrs map[string]string) {
	if m.dedup == "" && attrs["ContentBasedDeduplication"] == "true" {
		m.dedup = fmt.Sprintf("%x", sha256.Sum256([]byte(m.body)))
	}
}

func checksum(body string) string { return fmt.Sprintf("%x", md5.Sum([]byte(body))) } //nolint:gosec // the checksum of SQS

// dedup has the messages that a queue or topic has accepted, by their deduplication ids.
type dedup map[string]accepted

type accepted struct {
	id, sequence string
	at           time.Time
}

// accept gives a message its id, and reports whether it is new. A duplicate has the ids of the
// first message.
func (b *Broker) accept(seen dedup, m *message, perGroup bool) (_ accepted, isNew bool) {
	scope := m.dedup
	if perGroup {
		scope = m.group + "\x00" + m.dedup
	}
	if first, ok := seen[scope]; ok && time.Since(first.at) < dedupWindow {
		return first, false
	}
	serial := b.next()
	m.id, m.sent = serial[:8]+"-0000-4000-8000-"+serial[8:], time.Now() // a UUID, as on AWS
	m.serial = b.serial
	seen[scope] = accepted{m.id, m.sequence(), m.sent}
	return seen[scope], true
}

func (q *queue) standard() bool { return !strings.HasSuffix(q.name, ".fifo") }

// seconds returns an attribute that is a duration.
func (q *queue) seconds(attribute string) time.Duration {
	n, _ := strconv.Atoi(q.attrs.now()[attribute])
	return time.Duration(n) * time.Second
}

func (q *queue) wake() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// put adds a message to a queue, unless it is a duplicate. It is on its way for the time transit.
func (b *Broker) put(q *queue, m *message, transit time.Duration) accepted {
	if m.standard = q.standard(); m.standard {
		m.group, m.dedup = b.next(), b.next()
	}
	ids, isNew := b.accept(q.dedup, m, q.attrs.now()["DeduplicationScope"] == "messageGroup")
	if !isNew {
		return ids
	}
	m.md5 = checksum(m.body)
	if delay := transit + q.seconds("DelaySeconds"); delay > 0 {
		m.visible = m.sent.Add(delay)
		q.delayed = append(q.delayed, m)
	}
	q.messages = append(q.messages, m)
	g := q.groups[m.group]
	if g == nil {
		g = new(group)
		q.groups[m.group], q.byAge = g, append(q.byAge, g)
	}
	if g.messages = append(g.messages, m); g.inFlight == 0 {
		q.wake()
	}
	return ids
}

// advance applies what time has changed. Each use of a queue begins with it.
func (b *Broker) advance(q *queue) {
	q.remember(b.choose.late)
	now := time.Now()
	for _, m := range q.inFlight {
		if !m.visible.After(now) {
			q.show(m)
		}
	}
	q.delayed = slices.DeleteFunc(q.delayed, func(m *message) bool { return !m.visible.After(now) })
	for kept := q.seconds("MessageRetentionPeriod"); len(q.messages) > 0 && now.Sub(q.messages[0].sent) > kept; {
		q.remove(q.messages[0])
	}
}

// hide puts a message in flight, with a new receipt handle.
func (b *Broker) hide(q *queue, m *message, visibility time.Duration) {
	now := time.Now()
	if m.receives++; m.first.IsZero() {
		m.first = now
	}
	m.current, m.visible, m.receipt = now, now.Add(visibility), q.name+"|"+m.id+"|"+b.next()
	q.inFlight[m.receipt] = m
	q.groups[m.group].inFlight++
}

// show ends the flight of a message.
func (q *queue) show(m *message) {
	if m.receipt == "" {
		return
	}
	delete(q.inFlight, m.receipt)
	delete(q.attempts, m.attempt)
	m.receipt, m.visible = "", time.Time{}
	g := q.groups[m.group]
	if g.inFlight--; g.inFlight == 0 {
		q.wake()
	}
}

func (q *queue) remove(m *message) {
	q.show(m)
	g := q.groups[m.group]
	q.byAge = without(q.byAge, q.placeOf(g))
	at, _ := slices.BinarySearchFunc(q.messages, m, func(a, b *message) int { return cmp.Compare(a.serial, b.serial) })
	q.messages, g.messages = without(q.messages, at), without(g.messages, slices.Index(g.messages, m))
	if len(g.messages) > 0 {
		q.byAge = slices.Insert(q.byAge, q.placeOf(g), g)
	} else {
		delete(q.groups, m.group)
	}
	if len(q.messages) >= lookAhead {
		q.wake()
	}
}

// without removes an element. It moves the elements before it, because most are removed near the
// front of a long list.
func without[T any](list []T, at int) []T {
	copy(list[1:at+1], list[:at])
	return list[1:]
}

// placeOf returns where a group is or belongs in byAge.
func (q *queue) placeOf(g *group) int { return q.groupsBefore(g.messages[0]) }

// groupsBefore returns the number of groups that have a message older than m.
func (q *queue) groupsBefore(m *message) int {
	n, _ := slices.BinarySearchFunc(q.byAge, m, func(g *group, m *message) int { return cmp.Compare(g.messages[0].serial, m.serial) })
	return n
}

// nextGroup returns a group that a receive may take messages from, or nil.
func (b *Broker) nextGroup(q *queue) *group {
	known := q.byAge
	if len(q.messages) > lookAhead {
		known = known[:q.groupsBefore(q.messages[lookAhead])]
	}
	start, now := 0, time.Now()
	if len(known) > 0 && b.choose.oneIn(2) {
		start = b.choose.below(len(known))
	}
	for i := range known {
		if g := known[(start+i)%len(known)]; g.inFlight == 0 && !g.messages[0].visible.After(now) {
			return g
		}
	}
	return nil
}

// collect receives messages. It takes as many as it can of one group, and only then turns to the
// next group.
func (b *Broker) collect(q *queue, most int, visibility time.Duration) (got []*message) {
	now := time.Now()
	for g := b.nextGroup(q); g != nil && len(got) < most; g = b.nextGroup(q) {
		for _, m := range slices.Clone(g.messages[:min(most-len(got), len(g.messages))]) {
			if m.visible.After(now) || len(q.inFlight) >= maxInFlight {
				return got
			}
			if !b.redriven(q, m) {
				b.hide(q, m, visibility)
				got = append(got, m)
			}
		}
	}
	return got
}

// redriven moves a message that was received too often to the dead-letter queue.
func (b *Broker) redriven(q *queue, m *message) bool {
	var p struct {
		Target string          `json:"deadLetterTargetArn"`
		Max    json.RawMessage `json:"maxReceiveCount"`
	}
	if policy := q.attrs.now()["RedrivePolicy"]; policy == "" || json.Unmarshal([]byte(policy), &p) != nil {
		return false
	}
	limit, err := strconv.Atoi(strings.Trim(string(p.Max), `"`))
	if err != nil || m.receives < limit {
		return false
	}
	q.remove(m)
	if dead := b.byARN(p.Target); dead != nil {
		moved := *m
		moved.dedup = m.id
		b.put(dead, &moved, 0)
	}
	return true
}

// nextVisible returns when the first message becomes visible by itself, or latest if that is earlier.
func (q *queue) nextVisible(latest time.Time) time.Time {
	for _, m := range q.inFlight {
		if m.visible.Before(latest) {
			latest = m.visible
		}
	}
	for _, m := range q.delayed {
		if m.visible.Before(latest) {
			latest = m.visible
		}
	}
	return latest
}
