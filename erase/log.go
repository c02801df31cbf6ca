package erase

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/scan"
)

// The row of an erased message stays, because positions have no gaps. The transport skips it. It
// gets a type that no handler takes, and a payload that is neither JSON nor protobuf.
const (
	erasedType    = "seambus.erased"
	erasedPayload = "\x00erased"
)

// logTables is the log of a transport sql.
type logTables struct {
	tables

	run     *scan.Searcher
	readers []reader
	rows    map[*item][]position // that are not erased
}

type position struct {
	topic      string
	part, next int64
}

// reader is how far a group has handled a partition.
type reader struct {
	position

	group string
}

func isLog(t broker.Transport) bool { return t.Capabilities().Name == "sql" }

func (l *logTables) read(ctx context.Context, s *search) error {
	l.readers, l.rows = nil, make(map[*item][]position)
	var parts []position
	var r reader
	// Each partition costs a round trip, so the empty ones are left out. LIMIT keeps the server from scanning the log.
	const used = `SELECT topic, part FROM seambus_log_partitions p
WHERE (SELECT position FROM seambus_log l WHERE l.topic = p.topic AND l.part = p.part ORDER BY position LIMIT 1) IS NOT NULL ORDER BY topic, part`
	err := l.run.Each(ctx, used, nil, []any{&r.topic, &r.part}, func() { parts = append(parts, r.position) })
	for _, p := range parts {
		if err == nil { // any topic may have dead letters of a selected one
			err = l.readPartition(ctx, s, p)
		}
	}
	if err != nil {
		return err
	}
	return l.run.Each(ctx, `SELECT topic, part, position, grp FROM seambus_log_positions ORDER BY grp`, nil, []any{&r.topic, &r.part, &r.next, &r.group},
		func() { l.readers = append(l.readers, r) })
}

// readPartition reads the payload only of messages that may have their envelope there.
func (l *logTables) readPartition(ctx context.Context, s *search, at position) (err error) {
	var uuid, headers string
	var payload []byte
	for read := scan.SearchPage; err == nil && read == scan.SearchPage; at.next++ {
		read = 0
		err = l.run.Each(ctx, `SELECT position, message_uuid, metadata, CASE WHEN metadata NOT LIKE '%"`+event.MetaID+`"%' THEN payload END
FROM seambus_log WHERE topic = $1 AND part = $2 AND position >= $3 ORDER BY position LIMIT $4`,
			[]any{at.topic, at.part, at.next, scan.SearchPage}, []any{&at.next, &uuid, &headers, &payload}, func() {
				read++
				msg := &message.Message{UUID: uuid, Payload: payload}
				msg.Metadata, _ = metadata.Decode(headers) // the transport has written it
				e := eventOf(at.topic, msg)
				if e.ID == "" {
					e.ID = fmt.Sprintf("partition %d, position %d", at.part, at.next)
				}
				if s.concerns(e) {
					l.add(s, e, at, uuid, msg.Metadata[event.MetaDeadTopic], strings.HasPrefix(headers, metadata.ErasedInLog))
				}
			})
	}
	return err
}

// add notes a message. If it is a dead letter, diedOn is the topic of its event.
func (l *logTables) add(s *search, e *Item, at position, uuid, diedOn string, erased bool) {
	p := place{Place: Place{Service: l.service, Name: "log", State: metadata.Erased}, stage: inLog}
	if erased {
		e.Type = ""
	}
	it := s.item(e)
	kept := map[string]string{event.MetaID: e.ID, header.Source: e.Source, event.MetaPartitionKey: e.Key, header.Type: erasedType}
	if diedOn != "" {
		kept[event.MetaDeadTopic] = diedOn
		it.letter = true
		ofSelected := slices.ContainsFunc(s.byID[e.ID], func(other *item) bool { return other.selected && other.Topic == diedOn })
		it.selected = it.selected || (s.coversTopic(diedOn) || ofSelected) && s.names(e)
	}
	if erased {
		it.add(p)
		return
	}
	p.State, p.erase = "published", func(ctx context.Context) error {
		// The log has no audit, so the row says who has erased it.
		headers := metadata.ErasedInLog + encode(fmt.Sprintf("at %s by %s: %s", time.Now().UTC().Format(time.RFC3339), s.By, s.Why)) + "," +
			encode(kept)[1:]
		return l.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
			_, err := l.run.Exec(ctx, tx, `UPDATE seambus_log SET metadata = $5, payload = $6 WHERE topic = $1 AND part = $2 AND position = $3 AND message_uuid = $4`,
				at.topic, at.part, at.next, uuid, headers, []byte(erasedPayload))
			return err
		})
	}
	it.add(p)
	l.rows[it] = append(l.rows[it], at)
}

func encode[T string | map[string]string](v T) string {
	text, _ := json.Marshal(v) //nolint:errchkjson // strings always encode
	return errtext.ASCIIJSON(text)
}

// hasFor reports whether the log has a copy of the event that a group has not passed.
func (l *logTables) hasFor(it *item, group string) bool {
	return slices.ContainsFunc(l.rows[it], func(at position) bool {
		return !slices.ContainsFunc(l.readers, func(r reader) bool {
			return r.group == group && r.topic == at.topic && r.part == at.part && r.next > at.next
		})
	})
}

// addUnread adds the groups without an inbox that have not passed the event.
func (l *logTables) addUnread(s *search, it *item) {
	unread := func(name string) {
		it.add(place{Place: Place{Service: l.service, Name: name, State: "not read", Unhandled: true}})
	}
	hasReaders := false
	for _, r := range l.readers {
		if r.topic != it.Topic {
			continue
		}
		if hasReaders = true; !s.hasGroup(r.topic, r.group) {
			s.doubtf("group %q reads topic %q, but no given service has this subscription: also name that service", r.group, r.topic)
		}
		sub := subscription{Topic: r.topic, Group: r.group}
		hasInbox := slices.ContainsFunc(s.inboxes, func(in *inboxTables) bool { return slices.Contains(in.groups, sub) })
		if !hasInbox && l.hasFor(it, r.group) && s.fate(it, sub, fate.Group{}, nil).Open {
			unread(groupName(r.group))
		}
	}
	if !hasReaders && l.rows[it] != nil { // the log keeps it for the first group
		unread("log")
	}
}
