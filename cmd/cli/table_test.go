package cli

import (
	"strings"
	"testing"
)

func TestTableMarksTextThatItCuts(t *testing.T) {
	long := strings.Repeat("é", longestCell)
	if shortened(long) != long || shortened(long+"x") != long+"…" {
		t.Errorf("%q, %q", shortened(long), shortened(long+"x"))
	}
}

// Producers control the text of dead letters.
func TestTableEscapesTextThatWouldBreakRows(t *testing.T) {
	var rows table
	rows.row("ID", "KEY")
	rows.row("a\nb\tc", "\x1b[2Jé")
	rows.row(41, "\x9b2J")
	var out strings.Builder
	if err := rows.print(&out); err != nil {
		t.Fatal(err)
	}
	const want = "ID       KEY\n" + `a\nb\tc  \x1b[2Jé` + "\n" + `41       \x9b2J` + "\n"
	if out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}
