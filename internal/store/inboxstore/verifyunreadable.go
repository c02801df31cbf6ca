package inboxstore

import (
	"context"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/store/scan"
)

// AddUnreadable adds the records of messages that the group could not read. Their ids have no source, and
// may be kept for longer than their letters. If two sources use one id, one of the letters has a second id.
func (s *GroupReader) AddUnreadable(ctx context.Context, events []scan.Identity, records map[scan.Identity]Receipt) error {
	var open, wanted []scan.Identity
	for _, e := range events {
		if records[e].State == "" || records[e].sourceless {
			open = append(open, e)
			wanted = append(wanted, scan.Identity{ID: e.ID}, secondID(e))
		}
	}
	found, err := s.Receipts(ctx, wanted)
	for _, e := range open {
		if second := found[secondID(e)]; second.State != "" {
			records[e] = second
		} else if first := found[scan.Identity{ID: e.ID}]; records[e].State == "" && first.mayBeFrom(e.Source) {
			records[e] = first
		}
	}
	return err
}

func secondID(e scan.Identity) scan.Identity {
	return scan.Identity{ID: SecondID(e.ID, e.Source)}
}

// mayBeFrom is false for the letter of an unreadable message whose headers name another source.
func (r Receipt) mayBeFrom(source string) bool {
	return r.from == "" || source == "" || r.from == source
}

// sourceIn returns the source in stored metadata, or nothing.
func sourceIn(headers string) string {
	if headers == "" {
		return ""
	}
	md, _ := metadata.Decode(headers) // metadata that is not text has another form
	return md[header.Source]
}
