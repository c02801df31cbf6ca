package inboxstore

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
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

var (
	// statusCode matches the code of an answer, after a word that announces it.
	statusCode = regexp.MustCompile(`(?i)(?:(?:status|\bcode|status_?code|\bhttp(?:/[\d.]+)?)["']?[ :=(]+[1-5]|` +
		`\b(?:answered|responded|replied|returned|response|error|got)(?: with)?[ :=(]+[45])\d\d\b`)
	// domain matches the name of a host with dots. Its last part has no digit, so it is not an address or a time.
	domain = regexp.MustCompile(`^(?:[a-z0-9-]+\.)+[a-z]+$`)
	// hostName matches any name of a host, where the text before it says that it is one.
	hostName = regexp.MustCompile(`^[a-z][\w.-]*$`)
)

// A rule says which of the matches of varying a cause keeps. Rows keep the cause that they were stored with.
type rule int

const (
	keepNothing rule = iota // the oldest rows
	keepSchema              // the names of tables, columns and constraints
	keepAnswers             // also status codes and the names of hosts
)

// masked replaces the parts of reason that differ between the letters of one cause.
func (r rule) masked(reason, mask string) string {
	keptEnds := make(map[int]bool)
	keep := func(kept *regexp.Regexp) {
		for _, at := range kept.FindAllStringIndex(reason, -1) {
			keptEnds[at[1]] = true
		}
	}
	if r >= keepSchema && fromDatabase.MatchString(reason) {
		keep(schemaName)
	}
	if r >= keepAnswers {
		keep(statusCode)
	}
	var b strings.Builder
	done := 0
	for _, at := range varying.FindAllStringIndex(reason, -1) {
		part, shown := reason[at[0]:at[1]], mask
		switch {
		case keptEnds[at[1]], r >= keepAnswers && beginsStatus(part, reason[at[1]:]):
			shown = part
		case r >= keepAnswers:
			shown = withHost(reason[:at[0]], part, mask)
		}
		b.WriteString(reason[done:at[0]] + shown)
		done = at[1]
	}
	return b.String() + reason[done:]
}

// beginsStatus reports whether part and the text after it are a status of HTTP, such as "404 Not Found".
func beginsStatus(part, after string) bool {
	code, _ := strconv.Atoi(part)
	text := http.StatusText(code)
	return text != "" && strings.HasPrefix(after, " "+text)
}

// withHost masks part, except the name of a host. The login, port and path of a URL are masked.
func withHost(before, part, mask string) string {
	if scheme, rest, isURL := strings.Cut(strings.Trim(part, `"'`), "://"); isURL {
		if i := strings.IndexAny(rest, "/?#"); i >= 0 {
			rest = rest[:i] // a path may have characters that Parse refuses
		}
		if u, err := url.Parse(scheme + "://" + rest); err == nil && isHost(u.Hostname()) {
			return scheme + "://" + u.Hostname() + "/" + mask
		}
		return mask
	}
	name, _, hasPort := strings.Cut(part, ":")
	lookedUp, isLookup := strings.CutPrefix(strings.TrimSuffix(name, " on "), "lookup ")
	switch {
	case isLookup && isHost(lookedUp), domain.MatchString(part):
		return part
	case hasPort && (domain.MatchString(name) || strings.HasSuffix(before, "tcp ") && isHost(name) && strings.Count(part, ":") == 1):
		return name + ":" + mask
	}
	return mask
}

func isHost(name string) bool {
	return hostName.MatchString(strings.ToLower(name)) || domain.MatchString(name)
}

// causeOf returns the id of a cause.
func causeOf(group, topic, kind, class, reason string) string {
	return causeID(group, topic, kind, class, keepAnswers.masked(reason, "#"))
}

// causesOf returns the ids that a cause has by each rule.
func causesOf(group, topic, kind, class, reason string) (ids []string) {
	for r := range keepAnswers + 1 {
		ids = append(ids, causeID(group, topic, kind, class, r.masked(reason, "#")))
	}
	return ids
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
func CauseTitle(reason string) string { return keepAnswers.title(reason) }

// CauseTitle is [CauseTitle] for the cause that p was stored with. An earlier rule has put more letters into
// one cause, so its title leaves out more.
func (p *Parked) CauseTitle() string {
	ids := causesOf(p.Group, p.Topic, p.Type, p.Class, p.Reason)
	r := keepAnswers
	for p.StoredCause != "" && r > keepNothing && ids[r] != p.StoredCause {
		r--
	}
	return r.title(p.Reason)
}

func (r rule) title(reason string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(r.masked(reason, "…")), "\n")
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
