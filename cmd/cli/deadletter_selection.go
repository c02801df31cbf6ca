package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/trail"
)

// listedStates are the values of --state.
var listedStates = []string{inbox.StateDead, inbox.StateHeld, inbox.StateWaiting, inbox.StateDiscarded, inbox.StateStale}

// bindSelection adds the flags that only these commands have for their selection.
func (f *letterFlags) bindSelection(list, export, redrive, discard *cobra.Command) {
	for _, c := range []*cobra.Command{list, export, redrive, discard} {
		c.Flags().StringVar(&f.filter.Error, "error", "", "only events whose error contains this text (no wildcards; ignores ASCII case)")
		c.Flags().Int64SliceVar(&f.sequences, "seq", nil, "only these comma-separated `numbers` from the SEQ column")
		run := c.RunE
		c.RunE = func(c *cobra.Command, args []string) error {
			if err := f.checkSelection(c); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			return run(c, args)
		}
	}
	for _, c := range []*cobra.Command{list, export} {
		c.Flags().BoolVar(&f.order.Stale, "stale", false, "select stale events instead, which were skipped because a later version with the same key was handled first")
		c.Flags().StringVar(&f.filter.State, "state", "", "select events in this state instead: discarded (--since and --until then apply to the time of the discard), held (blocked by an earlier event with the same key), or waiting (held or ready)")
	}
	for _, c := range []*cobra.Command{export, redrive, discard} {
		c.Flags().IntVar(&f.first, "first", 0, "only this many of the selected dead letters, oldest first")
	}
	for _, c := range []*cobra.Command{redrive, discard} {
		c.Flags().StringVar(&f.seal, "confirm", "", "confirmation `token` from --dry-run: affect exactly the previewed dead letters, or fail")
	}
}

// checkSelection refuses an empty value, such as that of an unset variable, because it would select more letters.
func (f *letterFlags) checkSelection(c *cobra.Command) error {
	var errs []error
	for _, name := range []string{"error", "confirm"} {
		if c.Flags().Changed(name) && c.Flag(name).Value.String() == "" {
			errs = append(errs, fmt.Errorf("--%s is empty: specify a value or omit the flag", name))
		}
	}
	if c.Flags().Changed("first") && f.first < 1 {
		errs = append(errs, fmt.Errorf("--first is %d, want 1 or more", f.first))
	}
	if state := f.filter.State; c.Flags().Changed("state") && (!slices.Contains(listedStates, state) || f.order.Stale) {
		errs = append(errs, fmt.Errorf("--state is %.40q, want one of %s, and no --stale", state, strings.Join(listedStates, ", ")))
	}
	if f.erasesAllStates() && (f.first > 0 || f.seal != "") {
		errs = append(errs, errors.New("--erase with --id or --key also erases stale and discarded events, which --first and --confirm would exclude: omit --first and --confirm"))
	}
	if f.order.Stale && f.first > 0 {
		errs = append(errs, errors.New("--first cannot be used with --stale, because it would break the version order: select the stale events with --key instead"))
	}
	if c.Flags().Changed("seq") {
		f.filter = f.filter.Only(f.sequences...)
	}
	return errors.Join(append(errs, f.checkBlocked(c))...)
}

// erasesAllStates reports whether the order takes more than the events of one state, so that no selection describes it.
func (f *letterFlags) erasesAllStates() bool { return f.order.Erase && f.filter.ID+f.filter.Key != "" }

// state returns the state of the selected events.
func (f *letterFlags) state() string {
	if f.order.Stale {
		return inbox.StateStale
	}
	return cmp.Or(f.filter.State, inbox.StateDead)
}

// selection returns the letters that the flags select now.
func (f *letterFlags) selection(c *cobra.Command, in *inbox.Inbox) (inbox.Selection, error) {
	filter := f.filter
	filter.State, filter.Limit = f.state(), f.first
	found, err := in.Select(c.Context(), filter, f.seal)
	return found, explainChanged(err)
}

// explainChanged adds the remedy to [inbox.ErrChanged].
func explainChanged(err error) error {
	if errors.Is(err, inbox.ErrChanged) {
		return fmt.Errorf("nothing was done: %w; rerun the command with --dry-run instead of --confirm", err)
	}
	return err
}

func (f *letterFlags) export(c *cobra.Command, _ []string) error {
	if err := f.check(); err != nil {
		return err
	}
	return f.withInbox(c, func(in *inbox.Inbox) error {
		found, err := f.selection(c, in)
		if err != nil {
			return err
		}
		return trail.Export(c.Context(), c.OutOrStdout(), in, found.Filter, printable)
	})
}

// preview is what --dry-run shows of the selected letters.
type preview struct {
	Count  int           `json:"count"`
	Groups []inbox.Tally `json:"groups"`
	Errors []inbox.Tally `json:"errors"`
	First  []letter      `json:"first"`
	Behind int           `json:"behind"` // events that wait for the letters
	Seal   string        `json:"seal"`

	// Blocked is how many of the events in Behind are discarded too, and FirstBlocked lists the first ones.
	Blocked      int      `json:"blocked,omitempty"`
	FirstBlocked []letter `json:"first_blocked,omitempty"`
}

// These limit the lines of a preview.
const (
	previewedLetters = 5
	previewedErrors  = 10
	previewedBlocked = 50
)

// preview limits the order to the letters of --first and --confirm. With --dry-run it describes the letters;
// otherwise the result is nil.
func (f *letterFlags) preview(c *cobra.Command, in *inbox.Inbox) (p *preview, _ error) {
	limited := f.first > 0 || f.seal != ""
	if c.Flag("confirm") == nil || !limited && !f.order.DryRun || f.erasesAllStates() { // the commands for waiting events lack the flag
		return p, nil
	}
	found, err := f.selection(c, in)
	if err != nil {
		return nil, err
	}
	if limited {
		f.order.Filter = found.Filter
	}
	blocked, err := f.selectBlocked(c, in, found.Sequences)
	if err != nil || !f.order.DryRun || len(found.Sequences) == 0 {
		return nil, err
	}
	p = &preview{Count: len(found.Sequences), Groups: found.Groups, Errors: found.Errors, Seal: found.Seal}
	found.Filter.Limit = previewedLetters
	if p.First, err = lettersOf(c.Context(), in, found.Filter); err != nil {
		return nil, err
	}
	if f.blocked.included {
		p.Blocked, p.Seal = len(blocked.Sequences), p.Seal+sealSeparator+cmp.Or(blocked.Seal, noneBlocked)
	}
	if blocked.Filter.Limit = previewedBlocked; p.Blocked > 0 {
		if p.FirstBlocked, err = lettersOf(c.Context(), in, blocked.Filter); err != nil {
			return nil, err
		}
	}
	_, p.Behind, err = in.Behind(c.Context(), found.Sequences...)
	return p, err
}

// print does nothing if p is nil.
func (p *preview) print(c *cobra.Command) error {
	if p == nil {
		return nil
	}
	for _, g := range p.Groups {
		c.Printf("%d of group %s on %s\n", g.Count, printable(g.Group), printable(g.Topic))
	}
	rest := p.Count
	for _, e := range p.Errors[:min(len(p.Errors), previewedErrors)] {
		c.Printf("%d with the error: %s\n", e.Count, printable(e.Text))
		rest -= e.Count
	}
	if rest > 0 {
		c.Printf("%d with other errors\n", rest)
	}
	if released := p.Behind - p.Blocked; released > 0 {
		c.Printf("blocked events that will be released: %d\n", released)
	}
	err := printTable(c.OutOrStdout(), slices.Concat(p.First, p.FirstBlocked))
	c.Printf("to confirm exactly these, replace --dry-run with --confirm %s\n", p.Seal)
	return err
}
