// Package spelling measures how similar two names are.
package spelling

import "slices"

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
