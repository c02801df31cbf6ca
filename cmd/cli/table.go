package cli

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"
)

// table formats rows in columns.
type table struct{ text strings.Builder }

func (t *table) row(cells ...any) {
	for i, c := range cells {
		if i > 0 {
			t.text.WriteByte('\t')
		}
		t.text.WriteString(printable(fmt.Sprint(c)))
	}
	t.text.WriteByte('\n')
}

func (t *table) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	_, err := io.WriteString(w, t.text.String())
	return errors.Join(err, w.Flush())
}

// longestCell is the maximum number of characters that a table shows of an error text.
const longestCell = 60

// shortened returns the beginning of a text. It ends with "…" if there is more; show prints all of
// it.
func shortened(text string) string {
	if runes := []rune(text); len(runes) > longestCell {
		return string(runes[:longestCell]) + "…"
	}
	return text
}

// printable escapes text that could break out of its cell. Producers control the text, and it may
// contain tabs and newlines.
func printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return text
	}
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}
