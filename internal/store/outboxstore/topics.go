package outboxstore

import (
	"context"
	"database/sql"
)

// Topics tells which topics an outbox has. It only reads.
type Topics struct{ run *database }

// topicRows is how many of the latest rows [Topics.Latest] reads.
const topicRows = 1000

// Topic describes the latest rows of one topic.
type Topic struct {
	Name string
	// Waits is true if a row is pending, held or failed.
	Waits bool
	// Untimed is true if a pending row has no time.
	Untimed bool
}

// Latest returns the topics of the latest rows, sorted by name. A configuration does not name the
// topics to which its program publishes, so the commands learn them here.
func (s *Topics) Latest(ctx context.Context) ([]Topic, error) {
	return collect(ctx, s.run, func(rows *sql.Rows) (t Topic, err error) {
		err = rows.Scan(&t.Name, &t.Waits, &t.Untimed)
		return t, err
	}, `SELECT topic, count(CASE WHEN state < 3 THEN 1 END) > 0,
  count(CASE WHEN state = 0 AND coalesce(recorded, 0) = 0 THEN 1 END) > 0
FROM (SELECT topic, state, {micros created_at} AS recorded FROM seambus_outbox ORDER BY seq DESC LIMIT $1) latest
GROUP BY topic ORDER BY topic`, topicRows)
}

// Held returns the error of a held row for each topic. It may leave out topics if many rows are held.
func (s *Topics) Held(ctx context.Context) (map[string]string, error) {
	held := make(map[string]string)
	_, err := collect(ctx, s.run, func(rows *sql.Rows) (topic string, err error) {
		var text string
		err = rows.Scan(&topic, &text)
		held[topic] = text
		return topic, err
	}, `SELECT topic, max(last_error) FROM (SELECT topic, last_error`+blocked+` AND state = 1 LIMIT $1) held
WHERE last_error <> '' GROUP BY topic`, topicRows)
	return held, err
}

func (s *Topics) latestNames(ctx context.Context) (names []string, _ error) {
	topics, err := s.Latest(ctx)
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names, err
}

// HasPublished reports whether the outbox still has a published row of a topic.
func (s *Topics) HasPublished(ctx context.Context, topic string) (bool, error) {
	found, err := collect(ctx, s.run, func(rows *sql.Rows) (one int, err error) {
		err = rows.Scan(&one)
		return one, err
	}, `SELECT 1`+finishedOfTopic+` AND state = 3 AND topic = $1 LIMIT 1`, topic)
	return len(found) > 0, err
}
