package mysqlpipe

import (
	"iter"
	"strings"
)

// tokens yields the tokens of SQL text with their offsets: words, quoted strings and identifiers,
// executable comments, and single other characters. It skips white space and ordinary comments.
func tokens(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for at := 0; at < len(text); {
			n, skip := nextToken(text[at:])
			if !skip && !yield(at, text[at:at+n]) {
				return
			}
			at += n
		}
	}
}

// nextToken returns the length of the first token of s. An unterminated token extends to the end.
func nextToken(s string) (n int, skip bool) {
	switch c := s[0]; {
	case c <= ' ':
		return 1, true
	case c == '#', strings.HasPrefix(s, "--") && (len(s) == 2 || s[2] <= ' '):
		return lengthThrough(s, 1, "\n"), true
	case strings.HasPrefix(s, "/*"):
		return lengthThrough(s, 2, "*/"), !isExecutable(s)
	case c == '`':
		return lengthThrough(s, 1, "`"), false
	case c == '\'', c == '"':
		for n = 1; n < len(s) && s[n] != c; n++ {
			if s[n] == '\\' {
				n++
			}
		}
		return min(n+1, len(s)), false
	}
	for n < len(s) && isWordByte(s[n]) {
		n++
	}
	return max(n, 1), false
}

func lengthThrough(s string, from int, end string) int {
	if i := strings.Index(s[from:], end); i >= 0 {
		return from + i + len(end)
	}
	return len(s)
}

// isExecutable reports whether s begins with a comment whose content the server runs.
func isExecutable(s string) bool { return strings.HasPrefix(s, "/*!") || strings.HasPrefix(s, "/*M!") }

// isWordByte includes @ and the dot, so that a variable or a qualified name is one token.
func isWordByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c >= 0x80 || strings.IndexByte("_$@.", c) >= 0
}
