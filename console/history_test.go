package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func TestScheduledEventKeepsItsHistory(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		op, err := outbox.NewOperator(s.DB)
		must(t, err)
		tables, due := outboxstore.Lent(op), time.Now().Add(-time.Hour)
		_, err = tables.Writer.Schedule(t.Context(), s.DB, due, []outboxstore.Row{{ID: "reminder", Topic: "orders", Type: "order.due", Payload: []byte("water the plants")}})
		must(t, err)
		d.Exec(t, s.DB, `UPDATE seambus_outbox_scheduled SET created_at = {ago 86400000000}`)
		recorded := regexp.MustCompile(`<li class="recorded">.*`)
		page := s.get(http.StatusOK, "event?id=reminder&payload=1")
		s.has(page, "water the plants", "scheduled for "+due.UTC().Format(time.RFC3339))

		_, err = tables.Due.Move(t.Context(), 1)
		must(t, err)
		d.Exec(t, s.DB, `UPDATE seambus_outbox SET state = 3, published_at = {now}`)
		s.has(s.get(http.StatusOK, "event?id=reminder"), recorded.FindString(page), ">1h0m", "after its scheduled time")
	})
}

func TestKeyShowsItsLatestEventsWithoutGaps(t *testing.T) {
	t.Parallel()
	for _, retained := range []int{0, 150} { // by the outbox
		s := newSite(t)
		s.Die("e0", "41", "no warehouse")
		s.exec(`INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, holds, attempts, class, reason, parked_at)
SELECT grp, topic, partition_key, source, 'e' || (n + 1), '', '', '', '{}', x'', 'held', 0, 0, '', '', parked_at + 1 FROM seambus_parked, ` + dialecttest.Numbers(250) + ` ORDER BY n`)
		s.exec(fmt.Sprint(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, created_at, published_at, state)
SELECT event_id, source, topic, 'order.placed', partition_key, parked_at, parked_at, 3 FROM seambus_parked WHERE seq > 251 - `, retained, ` ORDER BY seq`))
		var ids string
		for _, m := range regexp.MustCompile(`<h2><a href="event\?id=(\w+)`).FindAllStringSubmatch(s.get(http.StatusOK, "key?key=41"), -1) {
			ids += " " + m[1]
		}
		var want string
		for n := 151; n <= 250; n++ {
			want += fmt.Sprint(" e", n)
		}
		if ids != want {
			t.Errorf("with %d rows in the outbox, the page shows%s", retained, ids)
		}
	}
}
