package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/safetext/input"
)

// blockedFlags select the blocked events that a discard includes.
type blockedFlags struct {
	included  bool
	filter    inbox.Filter
	until     string
	sequences []int64
	seal      string // the part of --confirm that covers them
}

// sealSeparator joins the confirmation tokens of the dead letters and of the blocked events.
const sealSeparator = "+"

// noneBlocked is the second part of a token whose preview showed no blocked events. If it were empty, a
// truncated token could release the blocked events instead of discarding them.
const noneBlocked = "none"

// wholeToken matches a confirmation token that was copied completely. It follows [inbox.Selection].Seal.
var wholeToken = regexp.MustCompile(`^\w+-\w+-\w{12}(\+(\w+-\w+-\w{12}|` + noneBlocked + `))?$`)

func (b *blockedFlags) bind(discard *cobra.Command) {
	flags := discard.Flags()
	flags.BoolVar(&b.included, "with-blocked", false, "also discard the events that the dead letters block; requires --dry-run, and then --confirm")
	flags.StringVar(&b.filter.Type, "blocked-type", "", "with --with-blocked: only blocked events of this `type`")
	flags.StringVar(&b.until, "blocked-until", "", "with --with-blocked: only blocked events stored before this `time`")
	flags.Int64SliceVar(&b.sequences, "blocked-seq", nil, "with --with-blocked: only these comma-separated `numbers` from the SEQ column of list --state held")
}

// checkBlocked parses the flags for blocked events, and splits the confirmation token.
func (f *letterFlags) checkBlocked(c *cobra.Command) error {
	var errs []error
	b := &f.blocked
	for _, name := range []string{"blocked-type", "blocked-until", "blocked-seq"} {
		switch {
		case !c.Flags().Changed(name):
		case !b.included:
			errs = append(errs, fmt.Errorf("--%s requires --with-blocked", name))
		case c.Flag(name).Value.String() == "":
			errs = append(errs, fmt.Errorf("--%s is empty: specify a value or omit the flag", name))
		}
	}
	var covered bool
	token, confirmed := f.seal, f.seal != ""
	f.seal, b.seal, covered = strings.Cut(f.seal, sealSeparator)
	switch {
	case confirmed && !wholeToken.MatchString(token):
		errs = append(errs, fmt.Errorf("the --confirm token %.100q is truncated or mistyped: copy the whole token from the output of --dry-run", token))
	case confirmed && b.included && !covered:
		errs = append(errs, errors.New("the --confirm token does not cover blocked events: copy the whole token, including the part after +, from a --dry-run with --with-blocked"))
	case covered && !b.included:
		errs = append(errs, errors.New("the --confirm token is from a preview with other flags: pass --with-blocked to both the preview and this command, or to neither"))
	case b.included && f.order.Stale:
		errs = append(errs, errors.New("--with-blocked cannot be used with --stale, because stale events block nothing"))
	case b.included && f.erasesAllStates():
		errs = append(errs, errors.New("--with-blocked cannot be used with --erase and --id or --key: select the dead letters with --seq instead"))
	case b.included && !confirmed && !f.order.DryRun:
		errs = append(errs, errors.New("--with-blocked requires a preview: run the command with --dry-run, and then with --confirm"))
	}
	var err error
	if b.filter.Until, err = input.Time(b.until, time.Now()); err != nil {
		errs = append(errs, fmt.Errorf("--blocked-until: %w", err))
	}
	if c.Flags().Changed("blocked-seq") {
		b.filter = b.filter.Only(b.sequences...)
	}
	return errors.Join(errs...)
}

// selectBlocked adds the selected events behind the dead letters to the request, and returns them.
func (f *letterFlags) selectBlocked(c *cobra.Command, in *inbox.Inbox, deadLetters []int64) (found inbox.Selection, err error) {
	b := &f.blocked
	if !b.included || b.seal == noneBlocked {
		return found, nil
	}
	found, err = in.SelectBlocked(c.Context(), deadLetters, b.filter, b.seal)
	f.order.Blocked = &found.Filter
	return found, explainChanged(err)
}
