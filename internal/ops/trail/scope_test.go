package trail

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

const manyRows = 3 * firstRows

// hurry lets each search read only its first rows.
var hurry = Scope{Within: 1}

// filled returns a service with manyRows published events, and as many handled ones. Row 1 and the last
// row have the key 42. The event "cause" was handled when row 1 was recorded. It caused the events of
// row 2 and of the last row.
func filled(t *testing.T, d dialecttest.Database) []fleet.Service {
	t.Helper()
	db := d.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
	now := map[dialect.Name]string{dialect.SQLite: fmt.Sprint(time.Now().UnixMicro()), dialect.Postgres: "now()", dialect.MySQL: "UTC_TIMESTAMP(6)"}[d.Name]
	var recorded, handled []string
	for i := 1; i <= manyRows; i++ {
		key, metadata := "other", ""
		if i == 1 || i == manyRows {
			key = "42"
		}
		if i == 2 || i == manyRows {
			metadata = `{"ce_causationid":"cause"}`
		}
		recorded = append(recorded, fmt.Sprintf(`(%d, '%[1]d', 'orders', 'order.placed', '%s', '', '%s', %s, %[4]s, 3)`, i, key, metadata, now))
		handled = append(handled, fmt.Sprintf(`('shipping', 'shop', 'in-%d', 'parcels', '%s', %s)`, i, key, now))
	}
	handled = append(handled, fmt.Sprintf(`('shipping', 'shop', 'cause', 'parcels', '', %s)`, now))
	for _, statement := range []string{
		`INSERT INTO seambus_outbox (seq, event_id, topic, type, partition_key, payload, metadata, created_at, published_at, state) VALUES ` +
			strings.Join(recorded, ", "),
		`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ` + strings.Join(handled, ", "),
	} {
		if _, err := db.Exec(statement); err != nil {
			t.Fatalf("%v: %.200s", err, statement)
		}
	}
	box, err := outbox.NewOperator(db)
	if err != nil {
		t.Fatal(err)
	}
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	return []fleet.Service{fleet.Of("", in, box)}
}

func idsOf(events []*Event) (ids []string) {
	for _, e := range events {
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

// A search without an index ends after a time. It then says what it has not read.
func TestSearchSaysWhatItHasNotRead(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		services := filled(t, d)
		last := fmt.Sprint(manyRows)
		ofKey := func(Scope) (Result, error) { return ByKey(t.Context(), services, "42", "") }
		ofCause := func(scope Scope) (Result, error) {
			r, err := ByID(t.Context(), services, "cause", scope)
			if len(r.Events) == 1 {
				r.Events = r.Events[0].Caused
			}
			return r, err
		}
		for name, c := range map[string]struct {
			find   func(Scope) (Result, error)
			scope  Scope
			want   []string
			unread []string
		}{
			"key":                {ofKey, Scope{}, []string{"1", last, "in-1", "in-" + last}, nil},
			"caused, in a hurry": {ofCause, hurry, []string{"2"}, []string{"outbox: only the rows up to "}},
			"caused":             {ofCause, Everything, []string{"2", last}, nil},
		} {
			slices.Sort(c.want)
			r, err := c.find(c.scope)
			if got := idsOf(r.Events); err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
			}
			if len(r.Unread) != len(c.unread) || r.Cut {
				t.Errorf("%s: unread %q, cut %v, want %q", name, r.Unread, r.Cut, c.unread)
				continue
			}
			for i, want := range c.unread {
				if !strings.HasPrefix(r.Unread[i], want) {
					t.Errorf("%s: unread %q, want %q", name, r.Unread, c.unread)
				}
			}
		}
	})
}

// A key may have more events than a page shows. The result has the latest ones, and says so.
func TestOnlyTheLatestEventsOfAKeyAreFound(t *testing.T) {
	t.Parallel()
	r, err := ByKey(t.Context(), filled(t, dialecttest.SQLite(t)), "other", "orders")
	if err != nil {
		t.Fatal(err)
	}
	if !r.Cut || len(r.Events) != MaxEvents || !slices.Contains(idsOf(r.Events), fmt.Sprint(manyRows-1)) {
		t.Errorf("%d events, cut %v: %q", len(r.Events), r.Cut, idsOf(r.Events))
	}
}
