package erase

import (
	"context"
	"slices"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// outboxRow is a row of an event. Several outboxes may have rows with one id.
type outboxRow struct {
	box   *outboxTables
	seq   int64
	event fate.Event
}

// readChecksums reads the checksums of two kinds of ids. That of an erased event is content, which old
// tables may still have. That of an id which may be used twice shows whether the group has
// dropped another event as a copy.
func (in *inboxTables) readChecksums(ctx context.Context) error {
	wanted := make(map[subscription][]itemRecord)
	for it, records := range in.records {
		for _, r := range records {
			mayReuse := func(row outboxRow) bool { return row.event.MayReuse(r.fateRecord(), r.key, r.handled) }
			if len(it.rows) > 1 || slices.ContainsFunc(it.rows, mayReuse) || r.audited && !r.content {
				sub := subscription{Topic: it.Topic, Group: r.group}
				wanted[sub] = append(wanted[sub], itemRecord{it, r})
			}
		}
	}
	for sub, records := range wanted {
		for page := range slices.Chunk(records, scan.Page) {
			if err := addChecksums(ctx, in.settings.Of(sub.Topic, sub.Group), page); err != nil {
				return err
			}
		}
	}
	return nil
}

type itemRecord struct {
	item *item
	*record
}

func addChecksums(ctx context.Context, g *inboxstore.GroupReader, records []itemRecord) error {
	ids := make([]scan.Identity, len(records))
	for i, r := range records {
		ids[i] = scan.Identity{Source: r.source, ID: r.id}
	}
	receipts, err := g.Receipts(ctx, ids)
	for i := 0; i < len(records) && err == nil; i++ {
		r, receipt := records[i], receipts[ids[i]]
		r.content = r.content || receipt.Checksum != 0
		err = r.findDropped(ctx, g, ids[i], receipt)
	}
	return err
}

// findDropped notes a row that the group has dropped as the copy of another event.
func (r itemRecord) findDropped(ctx context.Context, g *inboxstore.GroupReader, id scan.Identity, receipt inboxstore.Receipt) (err error) {
	for _, row := range r.item.rows {
		f := &fate.Facts{Event: row.event, Group: &g.Facts, Record: r.fateRecord()}
		f.Event.Twin = len(r.item.rows) > 1
		if f.Reuse, err = g.Reuse(ctx, &f.Event, id, receipt); err != nil {
			return err
		}
		if f.Reuse == nil {
			continue
		}
		if err := row.addMessage(ctx, g, f, id.Source); err != nil {
			return err
		}
		if f.Reuse.DerivedRecord != "" || !fate.Of(f).Open { // a derived ID is an item of its own
			continue
		}
		if r.dropped = f; f.Reuse.DerivedID != "" {
			r.derived = append(r.derived, Item{ID: f.Reuse.DerivedID, Key: f.Event.Key})
		}
	}
	return nil
}

// addMessage adds the row's message to f, unless the row has no content any more.
func (r *outboxRow) addMessage(ctx context.Context, g *inboxstore.GroupReader, f *fate.Facts, source string) error {
	op, err := outbox.NewOperator(r.box.DB, outbox.WithTablePrefix(r.box.Prefix))
	if err != nil {
		return err
	}
	msgs, err := op.Messages(ctx, r.seq)
	if msg := msgs[r.seq]; msg != nil && err == nil {
		return g.AddMessage(ctx, f.Reuse, &f.Event, source, msg)
	}
	return err
}
