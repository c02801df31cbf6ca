package inboxstore

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"
)

// varying matches the parts of a reason that differ between the letters of one cause.
var varying = regexp.MustCompile(strings.Join([]string{
	`"(?:[^"\\]|\\.)*"|\B'[^']*'\B|“[^”]*”|` + "`[^`]*`", // a quoted value; an apostrophe begins none
	`=\([^()]*\)`,                       // a value in an error of PostgreSQL
	`\b[a-z][a-z0-9+]*://\S*[^\s:,;.)]`, // a URL
	`[\pL\pN._+-]+@[\pL\pN.-]*[\pL\pN]`, // a mail address
	`(?:\[[\w:.%]+\]|[\w.-]+):\d+\b`,    // a host with a port
	`\b(?:\d+\.){3}\d+\b|(?:\b[0-9a-f]{1,4}|\B)(?::[0-9a-f]{0,4}){1,6}:[0-9a-f]{1,4}\b`, // an IP address
	`\b(?:[a-z0-9-]+\.)+(?:com|net|org|io|internal|local|svc|example|test)\b`,           // a host; other words with dots may be fields
	`\blookup [\w.-]+(?::| on )`, // a host in an error of package net
	`[\pL\pN_-]*\pN[\pL\pN_-]*`,  // a word with a digit: a number, an id, or a part of one
}, "|"))

var (
	// fromDatabase matches a reason with an error of PostgreSQL or MySQL.
	fromDatabase = regexp.MustCompile(`\(SQLSTATE \w{5}\)|\bError \d{4} \(\w{5}\): `)
	// schemaName matches the name of a table, column or constraint in such an error. It is quoted like a value.
	// PostgreSQL, which uses double quotes, also names partitions. So there a name with a digit varies.
	schemaName = regexp.MustCompile(`(?i)(?:\b(?:constraint|relation|table|column)|' for key) (?:"[a-z_.]+"|['\x60][\w.]+['\x60])`)
)

// masked replaces the parts of reason that differ between the letters of one cause.
func masked(reason, mask string) string {
	if !fromDatabase.MatchString(reason) {
		return varying.ReplaceAllString(reason, mask)
	}
	nameEnds := make(map[int]bool)
	for _, at := range schemaName.FindAllStringIndex(reason, -1) {
		nameEnds[at[1]] = true
	}
	var b strings.Builder
	done := 0
	for _, at := range varying.FindAllStringIndex(reason, -1) {
		if !nameEnds[at[1]] {
			b.WriteString(reason[done:at[0]] + mask)
			done = at[1]
		}
	}
	return b.String() + reason[done:]
}

// causeOf returns the id of a cause.
func causeOf(group, topic, kind, class, reason string) string {
	return causeID(group, topic, kind, class, masked(reason, "#"))
}

// formerCauseOf returns the id that old rows have. It also masks the names of a schema.
func formerCauseOf(group, topic, kind, class, reason string) string {
	return causeID(group, topic, kind, class, varying.ReplaceAllString(reason, "#"))
}

func causeID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:8])
}

// gaps matches values that follow each other, as in JSON or a date.
var gaps = regexp.MustCompile(`…(?:[ :,;./-]*…)+`)

// titleHalf is how many characters a title may have before and after the gap in a long reason.
const titleHalf = 50

// CauseTitle returns one short line that is true for all letters of the cause of reason. The values
// that differ between them are left out. A long text keeps its end, which names the root of a wrapped
// error.
func CauseTitle(reason string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(masked(reason, "…")), "\n")
	title := []rune(gaps.ReplaceAllString(strings.Join(strings.Fields(line), " "), "…"))
	if len(title) > 2*titleHalf {
		head, tail := string(title[:titleHalf]), string(title[len(title)-titleHalf:])
		if i := strings.LastIndex(head, " "); i > 0 {
			head = head[:i]
		}
		return gaps.ReplaceAllString(head+" … "+tail[strings.Index(tail, " ")+1:], "…")
	}
	return cmp.Or(string(title), "no error text")
}
