package console

import (
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/seambus/seambus/internal/ops/label"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

//go:embed pages
var files embed.FS

var pageNames = []string{"overview", "dead", "letters", "confirm", "job", "event", "key", "search", "audit", "subscription", "waiting", "scheduled", "schedule", "sagas", "verify", "error"}

// parse returns the templates of one console, by the names of their pages.
func parse(traces trail.TraceURL) map[string]*template.Template {
	own := template.FuncMap{"traceURL": traces.Of}
	shared := template.Must(template.New("").Funcs(functions).Funcs(own).ParseFS(files, "pages/layout.html", "pages/parts.html", "pages/selection.html"))
	all := make(map[string]*template.Template, len(pageNames))
	for _, name := range pageNames {
		all[name] = template.Must(template.Must(shared.Clone()).ParseFS(files, "pages/"+name+".html"))
	}
	all["stale"] = all["letters"] // it has its own place in the navigation
	return all
}

var functions = template.FuncMap{
	"ago": ago, "due": due, "number": number, "bounded": bounded, "visible": visible, "span": span, "tone": tone, "count": count,
	"groupAt": groupAt, "groupURL": groupURL, "pauseIn": pauseIn, "retention": retention,
	"steps": shownSteps, "stateTone": stateTone, "random": rand.Text, "keyField": keyField,
	"problem": label.Problem, "answer": label.Answer, "reason": label.Reason, "step": label.Step, "instance": label.Instance,
	"boundedRows": func(n int64) string { return bounded(int(n)) },
	"letters":     func(n int) string { return plural(n, "dead letter") },
	"events":      func(n int) string { return plural(n, "event") },
	"attempts":    func(n int) string { return plural(n, "attempt") },
	"iso":         func(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") },
}

// ago returns how long ago t was, for people.
func ago(t time.Time) string {
	if t.IsZero() {
		return "–"
	}
	return span(time.Since(t)) + " ago"
}

// due returns when t is, for people. It may be in the past.
func due(t time.Time) string {
	switch d := time.Until(t); {
	case d >= time.Second:
		return "in " + span(d)
	case d <= -time.Second:
		return ago(t)
	}
	return "now"
}

// span rounds d to a unit. It takes a large unit only if d has several of it, or no remainder.
func span(d time.Duration) string {
	for _, unit := range []struct {
		of, from time.Duration
		name     string
	}{{24 * time.Hour, 72 * time.Hour, "day"}, {time.Hour, 100 * time.Minute, "hour"}, {time.Minute, 2 * time.Minute, "minute"}} {
		if d >= unit.from || d > 0 && d%unit.of == 0 {
			return plural(int(d.Round(unit.of)/unit.of), unit.name)
		}
	}
	return plural(max(int(d/time.Second), 0), "second")
}

// retention writes for how long something is kept. Zero means forever.
func retention(d time.Duration) string {
	if d <= 0 {
		return "forever"
	}
	return span(d)
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return number(n) + " " + what + "s"
}

// number writes a number with separators.
func number(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// count writes a number that is negative if it is unknown.
func count(n int64) string {
	if n < 0 {
		return "unknown"
	}
	return number(int(n))
}

// bounded writes a count that ends at [inboxstore.MaxCause], as all counts of the console do.
func bounded(n int) string {
	if n >= inboxstore.MaxCause {
		return number(inboxstore.MaxCause) + "+"
	}
	return number(n)
}

// visible writes control characters, and characters that change the direction or the look of a
// text, as escapes. Producers control the text.
func visible(text string) string {
	if !strings.ContainsFunc(text, hidden) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if hidden(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func hidden(r rune) bool { return !unicode.IsPrint(r) && r != '\n' && r != '\t' }

// asset serves content. If the browser already has it, the answer is status 304.
func asset(kind string, content []byte) http.Handler {
	sum := sha256.Sum256(content)
	tag := `"` + hex.EncodeToString(sum[:8]) + `"`
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", kind)
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", tag)
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		_, _ = w.Write(content) // an error means that the browser has closed the connection
	})
}
