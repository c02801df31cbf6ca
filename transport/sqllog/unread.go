package sqllog

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/observe/sharedlog"
)

// unreadAfter is how long a relay publishes to a topic before a missing group is worth a warning. The
// consumer of a new topic may be deployed a little later than its producer.
const unreadAfter = 5 * time.Minute

// watchUnread logs a warning if a relay's topic has no group some minutes after its first message. This
// costs one statement for each topic. Other publishers are left out, because no group reads dead letters.
func (t *Transport) watchUnread(ctx context.Context, tp *topic) {
	log := sharedlog.LoggerIn(ctx) // only a relay passes one
	if log == nil || tp.watched.Swap(true) {
		return
	}
	t.start(func() {
		if clock.Sleep(t.ctx, unreadAfter); t.ctx.Err() != nil {
			return
		}
		var groups int
		err := t.store.rows(t.ctx, func(r *sql.Rows) error { return r.Scan(&groups) }, `SELECT count(*) FROM seambus_log_groups WHERE topic = $1`, tp.name)
		if err == nil && groups == 0 {
			log.Warn("no group reads the topic, its events wait in the log", "topic", tp.name, "transport", "sql",
				"remedy", "if a consumer is running, point its transport at this database: run seambus check with the config files of both services")
		}
	})
}
