package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// selectors are the flags that choose what a command works on. If such a flag takes one value and is
// repeated, package pflag keeps only the last, and the command would silently leave out the others.
var selectors = []string{"config", "from", "database", "outbox", "prefix", "queue", "group", "topic", "type", "key", "class", "id", "state", "error"}

// watchedValue remembers the different values that a flag was given.
type watchedValue struct {
	pflag.Value
	given []string
}

func (v *watchedValue) Set(text string) error {
	if !slices.Contains(v.given, text) {
		v.given = append(v.given, text)
	}
	return v.Value.Set(text)
}

// watchRepeats prepares the selectors of c and of all commands below it for [repeated].
func watchRepeats(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, list := f.Value.(*fileList); !list && f.Value.Type() == "string" && slices.Contains(selectors, f.Name) {
			f.Value = &watchedValue{Value: f.Value}
		}
	})
	for _, sub := range c.Commands() {
		watchRepeats(sub)
	}
}

// repeated returns an error for each selector that takes one value and was given several.
func repeated(c *cobra.Command) (err error) {
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Name == "config" && slices.Contains(readers, pathOf(c)) {
			return
		}
		if v, ok := f.Value.(*watchedValue); ok && len(v.given) > 1 {
			err = errors.Join(err, fmt.Errorf("%w: --%s is specified %d times, but %s accepts only one: run the command once for each value",
				errUsage, f.Name, len(v.given), c.CommandPath()))
		}
	})
	return err
}
