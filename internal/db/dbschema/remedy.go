package dbschema

import (
	"regexp"
	"strings"
)

// The commands that errors recommend.
const (
	MigrateUp    = "seambus migrate up"
	MigrateAdopt = "seambus migrate adopt"
)

// WithFlags adds flags and their values to each [MigrateUp] and [MigrateAdopt] that text has between
// backquotes, so that users can paste the command.
func WithFlags(text string, flags ...string) string {
	for _, command := range []string{MigrateUp, MigrateAdopt} {
		line := []string{"`" + command}
		for _, word := range flags {
			line = append(line, ShellWord(word))
		}
		text = strings.ReplaceAll(text, line[0], strings.Join(line, " "))
	}
	return text
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// ShellWord returns text as one word of a shell's command line.
func ShellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
