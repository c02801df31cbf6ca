package console

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/input"
)

// text returns a text field of a filter, without the spaces that come with a pasted value. The field
// "reason" is exact because nobody types it, and "key" may be quoted; see [keyField].
func (q *request) text(name string) (string, error) {
	text := q.FormValue(name)
	if name != "reason" {
		text = strings.TrimSpace(text)
	}
	if key, err := strconv.Unquote(text); err == nil && name == "key" && text[0] == '"' {
		text = key
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return "", wrong("%s is %.40q, want text in UTF-8 without a zero byte.", name, text)
	}
	return text, nil
}

// keyField returns a key as the value of a filter field. It quotes a key that trimming or the
// browser would turn into another one.
func keyField(key string) string {
	if key != strings.TrimSpace(key) || strings.HasPrefix(key, `"`) || strings.ContainsAny(key, "\r\n") {
		return strconv.Quote(key)
	}
	return key
}

// time returns the time in a field, or the zero time if the field is empty.
func (q *request) time(name string) (time.Time, error) {
	at, err := input.Time(q.FormValue(name), time.Now().Truncate(time.Second))
	if err != nil {
		return at, wrong("%s: %v.", name, err)
	}
	return at, nil
}

// whole returns a number that is not negative, or zero if the field is empty.
func (q *request) whole(name string) (int64, error) {
	text := strings.TrimSpace(q.FormValue(name))
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, wrong("%s is %.40q, want a whole number.", name, text)
	}
	return n, nil
}
