package erase

import (
	"context"
	"slices"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// readChecksums reads the checksums of two kinds of ids. That of an erased event is content: the erasure
// of an earlier release leaves it. That of an event which was recorded after its id was applied shows
// whether the group has dropped another event as a copy.
func (in *inboxTables) readChecksums(ctx context.Context) error {
	wanted := make(map[subscription][]*record)
	for it, records := range in.records {
		for _, r := range records {
			if r.state == stateHandled && it.event.MayReuse(fate.RecordApplied, r.handled) {
				recorded, err := it.box.checksum(ctx, it.seq)
				if err != nil {
					return err
				}
				r.reuse = &fate.Reuse{ID: r.id, Handled: r.handled, Recorded: recorded}
			}
			if sub := (subscription{Topic: it.Topic, Group: r.group}); r.reuse != nil || r.audited && !r.content {
				wanted[sub] = append(wanted[sub], r)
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

func addChecksums(ctx context.Context, g *inboxstore.GroupReader, records []*record) error {
	ids := make([]scan.Identity, len(records))
	for i, r := range records {
		ids[i] = scan.Identity{Source: r.source, ID: r.id}
	}
	receipts, err := g.Receipts(ctx, ids)
	for i, r := range records {
		stored := receipts[ids[i]].Checksum
		r.content = r.content || stored != 0
		if r.reuse != nil {
			r.reuse.Applied = stored
		}
	}
	return err
}

// checksum returns the checksum of a row's event, or zero if the row has no content any more.
func (o *outboxTables) checksum(ctx context.Context, seq int64) (int64, error) {
	op, err := outbox.NewOperator(o.DB, outbox.WithTablePrefix(o.Prefix))
	if err != nil {
		return 0, err
	}
	msgs, err := op.Messages(ctx, seq)
	if msgs[seq] == nil {
		return 0, err
	}
	return inboxstore.Checksum(msgs[seq]), err
}
