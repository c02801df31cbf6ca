package trail

import (
	"context"
	"encoding/csv"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
)

// Export writes the events of an [inbox.Selection]'s filter as CSV, without their payloads. escape makes hidden
// characters visible.
func Export(ctx context.Context, w io.Writer, in *inbox.Inbox, f inbox.Filter, escape func(string) string) error {
	cell := func(text string) string {
		if text != "" && strings.ContainsRune("=+-@\t\r\n", rune(text[0])) { // a spreadsheet would read a formula
			text = "'" + text
		}
		return escape(text)
	}
	out := csv.NewWriter(w)
	lines := [][]string{{"sequence", "time", "group", "topic", "key", "type", "id", "class", "attempts", "reason"}}
	for f.Limit, f.NoPayload = 1000, true; ; lines = nil {
		page, err := in.Parked(ctx, f)
		for i := range page {
			p := &page[i]
			f.After = p.Sequence
			lines = append(lines, []string{
				strconv.FormatInt(p.Sequence, 10), p.Time.UTC().Format(time.RFC3339), cell(p.Group), cell(p.Topic), cell(p.Key), cell(p.Type),
				cell(p.ID), cell(p.Class), strconv.Itoa(p.Attempts), cell(p.Reason),
			})
		}
		if err := errors.Join(err, out.WriteAll(lines)); err != nil || len(page) < f.Limit {
			return err
		}
	}
}
