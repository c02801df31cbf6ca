// Package errtext makes the text of errors safe for headers, database columns and logs.
package errtext

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxBytes is the longest text that Clean returns.
const MaxBytes = 1024

// Clean returns err's text as one line of valid UTF-8 without control characters. The text has at
// most [MaxBytes] and is never empty, unless err is nil. If the Error method panics, the text says
// so.
func Clean(err error) (text string) {
	if err == nil {
		return ""
	}
	defer func() {
		if r := recover(); r != nil {
			text = fmt.Sprintf("%T: its Error method panicked", err)
		}
	}()
	return clean(err.Error(), fmt.Sprintf("%T", err))
}

func clean(s, empty string) string {
	const ellipsis = "…"
	cut := len(s) > MaxBytes
	if cut {
		s = s[:MaxBytes-len(ellipsis)]
	}
	s = strings.Map(func(r rune) rune {
		if r == unicode.ReplacementChar || unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, " "))
	if s = strings.TrimSpace(s); s == "" {
		return empty
	}
	if cut {
		s += ellipsis
	}
	return s
}

// ASCII returns s with every non-ASCII character replaced by an escape such as \U0001f600, for
// columns whose character set may lack it.
func ASCII(s string) string {
	var b strings.Builder
	for _, r := range s {
		if r < utf8.RuneSelf {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// ASCIIJSON returns the JSON text with every non-ASCII character replaced by a JSON escape. The
// JSON value stays the same, and every column can store the text.
func ASCIIJSON(text []byte) string {
	if !slices.ContainsFunc(text, func(c byte) bool { return c >= utf8.RuneSelf }) {
		return string(text)
	}
	var b strings.Builder
	for _, r := range string(text) {
		if r < utf8.RuneSelf {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

// maxWraps is the largest number of wrapped errors that [Bounded] accepts.
const maxWraps = 1000

// Bounded returns err unless it wraps more than maxWraps errors, for example because it wraps
// itself. Then it returns an error with the same text that wraps nothing, because errors.Is and
// errors.As would never return.
func Bounded(err error) error {
	if left := maxWraps; count(err, &left) {
		return err
	}
	return fmt.Errorf("%T that wraps itself: %s", err, Clean(err))
}

// count counts the errors that err wraps, down from left. It returns false if there are too many.
func count(err error, left *int) bool {
	if err == nil {
		return true
	}
	if *left--; *left < 0 {
		return false
	}
	switch e := err.(type) { //nolint:errorlint // this code examines the wrapping itself
	case interface{ Unwrap() error }:
		return count(e.Unwrap(), left)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			if !count(inner, left) {
				return false
			}
		}
	}
	return true
}
