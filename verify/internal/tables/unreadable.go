package tables

import (
	"context"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/metadata"
)

// AddUnreadable adds the records of messages that the group could not read. Their ids have no source, and
// may be kept for longer than their letters. If two sources use one id, one of the letters has a second id.
func (s *Subscription) AddUnreadable(ctx context.Context, rows []Row, records map[Identity]Record) error {
	var open []Identity
	var wanted []Row
	for i := range rows {
		if e := rows[i].Identity; records[e].State == "" || records[e].sourceless {
			open = append(open, e)
			wanted = append(wanted, Row{Identity: Identity{ID: e.ID}}, Row{Identity: secondID(e)})
		}
	}
	found, err := s.Records(ctx, wanted)
	for _, e := range open {
		if second := found[secondID(e)]; second.State != "" {
			records[e] = second
		} else if first := found[Identity{ID: e.ID}]; records[e].State == "" && first.mayBeFrom(e.Source) {
			records[e] = first
		}
	}
	return err
}

func secondID(e Identity) Identity { return Identity{ID: consume.ForeignID(e.ID, []byte(e.Source))} }

// mayBeFrom is false for the letter of an unreadable message whose headers name another source.
func (r Record) mayBeFrom(source string) bool {
	return r.from == "" || source == "" || r.from == source
}

// sourceIn returns the source in stored metadata, or nothing.
func sourceIn(headers string) string {
	if headers == "" {
		return ""
	}
	md, _ := metadata.Decode(headers) // metadata that is not text has another form
	return md["ce_source"]
}
