package config

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// waitingTopics reports events that wait in an outbox for a topic to which the transport cannot publish, such
// as one without a queue on SQS. The file does not name a program's topics, but its outbox does.
func (x *examination) waitingTopics(ctx context.Context, db *sql.DB, box store) error {
	checks := func(b broker) bool { _, ok := b.Settings.(transport.NeedsChecker); return ok }
	brokers := slices.DeleteFunc(x.config.brokers(), func(b broker) bool { return !checks(b) })
	if len(brokers) == 0 || !x.config.Outboxes[box.path[1]].relays() {
		return nil
	}
	s, err := outboxstore.Open(ctx, db, box.prefix, outboxstore.Patience)
	if err != nil {
		return err
	}
	latest, err := s.LatestTopics(ctx)
	if err != nil {
		return err
	}
	x.mu.Lock()
	for _, t := range latest {
		x.recorded = append(x.recorded, t.Name)
	}
	x.mu.Unlock()
	for _, waiting := range slices.DeleteFunc(latest, func(t outboxstore.Topic) bool { return !t.Waits }) {
		topic := waiting.Name
		for _, b := range brokers {
			needs := x.config.needsOf(b)
			needs.Publishes, needs.Relays = []string{topic}, false
			err := b.Settings.(transport.NeedsChecker).CheckNeeds(needs)
			if err != nil && swap.Route(x.config.Route(topic)).Uses(b.name) {
				x.wrong(fmt.Errorf("events of topic %q wait in the outbox %s: %w", topic, box.path[1], err), b.path...)
			}
		}
	}
	return nil
}

// recordedFor returns the topics that waitingTopics has found, and that use b.
func (x *examination) recordedFor(b broker) []string {
	x.databases.Wait()
	return slices.DeleteFunc(slices.Clone(x.recorded), func(topic string) bool { return !swap.Route(x.config.Route(topic)).Uses(b.name) })
}

// unreadTopics warns of each topic of an outbox that no group has read on the transport memory. The file need
// not list the groups, so only an inbox in the same database can tell.
func (x *examination) unreadTopics(ctx context.Context, d dialect.Dialect, db *sql.DB, box store) error {
	c := x.config
	besideInbox := c.Inbox != nil && c.database(c.Inbox.Database) == box.database
	if !besideInbox || c.routed() || swap.Kind(sketch{c.Transport}, "") != "" || !c.Outboxes[box.path[1]].relays() {
		return nil
	}
	groups, err := inboxstore.NewRoutes(db, d).Brokers(ctx)
	var published []string
	if err == nil {
		published, err = outboxstore.Routes{SQL: dbpool.NewRunner(db, d, box.prefix).Within(dbpool.Patience), In: db}.Published(ctx)
	}
	if dialect.TroubleOf(err).HidesTable() { // the checks of the tables and the rights report it
		return nil
	}
	read := slices.Clone(c.Unread)
	for _, sub := range slices.AppendSeq(c.needs().Subscriptions, maps.Keys(groups)) {
		read = append(read, sub.Topic)
	}
	for _, topic := range published {
		if !slices.Contains(read, topic) && !slices.Contains(read, "*") {
			x.warn(fmt.Sprintf("has published %q, which no group is known to read, so new events of it will wait", topic),
				"if the topic needs no group, list it under the key unread", box.path...)
		}
	}
	return err
}
