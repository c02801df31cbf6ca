// Package spelling measures how similar two names are.
package spelling

import (
	"slices"
	"strings"
)

// Edits returns the number of different letters in two words (Levenshtein distance).
func Edits(a, b string) int {
	if len(a) > 100 {
		return len(a)
	}
	one := func(byte) int { return 1 }
	return Distance([]byte(a), []byte(b), one, func(x, y byte) int {
		if x == y {
			return 0
		}
		return 1
	})
}

// Distance returns the lowest cost of changing a into b. Adding an element costs 1.
func Distance[T any](a, b []T, remove func(T) int, replace func(x, y T) int) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for _, x := range a {
		diagonal := row[0]
		row[0] += remove(x)
		for j, y := range b {
			replaced := diagonal + replace(x, y)
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j+1]+remove(x), row[j]+1)
		}
	}
	return row[len(b)]
}

// IsTypo reports whether name is probably meant to be right. It is stricter than [Nearest], because
// two edits turn a short word into another one: "nsq" is not "sql", but "slq" is.
func IsTypo(name, right string) bool {
	letters := func(word string) string { return string(slices.Sorted(slices.Values([]byte(word)))) }
	edits := Edits(name, right)
	return edits <= 1 || edits == 2 && (len(right) > 4 || letters(name) == letters(right))
}

// Nearest returns the one of names that is most similar to name, or "" if none is similar.
func Nearest(name string, names []string) string {
	best, distance := "", max(2, len(name)/3)+1
	for _, n := range names {
		if d := Edits(name, n); d < distance {
			best, distance = n, d
		}
	}
	return best
}

// IsMisspelling reports whether name is so close to the hyphenated name right that the two are
// unlikely to be different things. It is strict enough to justify an error. Apart from case and
// separators, the names may differ by one added, missing, replaced or transposed letter. Numbers
// and short words usually mark real variants ("orders-v2", "orders-eu", "cart" and "card"), so a
// difference there does not count.
func IsMisspelling(name, right string) bool {
	words := func(text string) []string {
		return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	}
	a, b := words(name), words(right)
	if strings.Join(a, "") == strings.Join(b, "") {
		return slices.Equal(a, b) || !strings.ContainsAny(name, digits) // "1-12" is not "11-2"
	}
	if len(a) != len(b) {
		return false
	}
	i := 0
	for a[i] == b[i] {
		i++
	}
	return slices.Equal(a[i+1:], b[i+1:]) && differByOneLetter(a[i], b[i])
}

const digits = "0123456789"

func differByOneLetter(a, b string) bool {
	length := max(len(a), len(b))
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	switch {
	case strings.ContainsAny(a+b, digits):
		return false
	case len(a) == 1 && len(b) == 1:
		return length >= 5
	}
	transposed := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return length >= 4 && (transposed || len(a+b) == 1)
}
