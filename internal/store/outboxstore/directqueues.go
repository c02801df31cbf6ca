package outboxstore

import (
	"context"
	"database/sql"
	"encoding/json"

	"github.com/seambus/seambus/internal/db/dialect"
)

// The queues of [broker.DirectSender] are stored beside the default broker, in the row of the empty topic.
// A row for each topic would count as a plan for a change of broker.
const directQueuesField = "queues"

// DirectQueue identifies the queues to which the relays last sent a topic, or returns "".
func (s *Leases) DirectQueue(ctx context.Context, topic string) (string, error) {
	_, queues, err := Routes{SQL: s.bounded, In: s.db}.directQueues(ctx)
	return queues[topic], err
}

// SetDirectQueue stores the result of DirectQueue.
func (s *Leases) SetDirectQueue(ctx context.Context, topic, queue string) error {
	return s.leasing.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		if _, err := s.lockLeases(ctx, tx); err != nil { // all writers of the row take this lock
			return err
		}
		r := Routes{SQL: s.Runner, In: tx}
		fields, queues, err := r.directQueues(ctx)
		if err != nil {
			return err
		}
		if queues[topic] = queue; queue == "" {
			delete(queues, topic)
		}
		if fields[directQueuesField], err = json.Marshal(queues); err != nil {
			return err
		}
		return r.set(ctx, "", fields)
	})
}

// directQueues returns all fields of the row, and the queues by topic.
func (r Routes) directQueues(ctx context.Context) (fields map[string]json.RawMessage, queues map[string]string, err error) {
	fields, queues = make(map[string]json.RawMessage), make(map[string]string)
	err = r.SQL.Rows(ctx, r.In, func(rows *sql.Rows) error {
		var text []byte
		if err := rows.Scan(&text); err != nil {
			return err
		}
		return json.Unmarshal(text, &fields)
	}, `SELECT plan FROM seambus_outbox_routes WHERE topic = ''`)
	if stored := fields[directQueuesField]; err == nil && stored != nil {
		err = json.Unmarshal(stored, &queues)
	}
	return fields, queues, err
}
