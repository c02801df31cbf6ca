package input

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Cause is a probable reason why a text is refused or misread. It quotes nothing from the text.
type Cause struct {
	Line         int
	Text, Remedy string
}

const maxCauses = 10

// freeText matches quoted strings and comments, in which every character is allowed.
var freeText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|(?:^|[ \t])#.*`)

// Pasted finds what web pages, chats and word processors add to a [Text] in YAML or JSON. A parser
// reports such a character as another mistake, often in another line.
func Pasted(text []byte) (causes []Cause) {
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if problem, remedy := pastedIn(line); problem != "" {
			if causes = append(causes, Cause{n, problem, remedy}); len(causes) == maxCauses {
				break
			}
		}
	}
	return causes
}

func pastedIn(line string) (problem, remedy string) {
	switch text := strings.TrimSpace(line); {
	case strings.HasPrefix(text, "```"), strings.HasPrefix(text, "~~~"):
		return "has a Markdown code fence", "delete the line"
	case !utf8.ValidString(line), strings.Contains(line, "\x00"):
		return "is not UTF-8", "save the file as UTF-8"
	case utf8.RuneCountInString(line) == len(line):
		return "", ""
	}
	for _, r := range freeText.ReplaceAllString(line, "") {
		switch {
		case r <= unicode.MaxASCII:
		case r == '\u00a0', r == '\u202f', r == '\u2007':
			return fmt.Sprintf("has a non-breaking space (%U)", r), "replace it with an ordinary space"
		case unicode.IsSpace(r):
			return fmt.Sprintf("has a special space (%U)", r), "replace it with an ordinary space"
		case unicode.Is(unicode.Cf, r):
			return fmt.Sprintf("has an invisible character (%U)", r), "delete it"
		case strings.ContainsRune("“”„‘’", r):
			return fmt.Sprintf("has a typographic quotation mark (%U)", r), `replace it with "`
		}
	}
	return "", ""
}
