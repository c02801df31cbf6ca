package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/internal/ops/contract"
)

func contractCommand() *cobra.Command {
	c := &cobra.Command{Use: "contract", Short: "Compare topic contracts", Args: usage(cobra.NoArgs)}
	var asJSON bool
	diff := &cobra.Command{
		Use: "diff OLD NEW", Short: "List the changes between two contracts and flag breaking ones", Args: usage(cobra.ExactArgs(2)),
		Long: `Compares two contract files, or two directories of them, as written by bustest.Contract. Use this command when one of the contracts is in
another repository. The exit code is 5 if a change breaks deployed programs or events in transit.`,
		Example: `  git show main:contracts/orders.json >/tmp/orders.json
  seambus contract diff /tmp/orders.json contracts/orders.json`,
		RunE: func(c *cobra.Command, args []string) error {
			return diffContracts(c.OutOrStdout(), args[0], args[1], asJSON)
		},
	}
	diff.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.AddCommand(diff)
	return c
}

func diffContracts(out io.Writer, before, after string, asJSON bool) error {
	was, err := contract.ReadFiles(before)
	is, afterErr := contract.ReadFiles(after)
	if err := errors.Join(err, afterErr); err != nil {
		return err
	}
	changes := contract.CompareAll(was, is)
	if asJSON {
		if changes == nil {
			changes = []contract.Change{}
		}
		if err := printJSON(out, changes); err != nil {
			return err
		}
	}
	breaks := 0
	for _, change := range changes {
		label := "harmless"
		switch change.First {
		case contract.NeverSafe:
			label = "BREAKS"
			breaks++
		case contract.ConsumersFirst:
			label = "deploy consumers first"
		case contract.AnyOrder:
		}
		if !asJSON {
			sayf(out, "%s: %s\n", label, printable(change.String()))
		}
	}
	if len(changes) == 0 && !asJSON {
		sayf(out, "no changes\n")
	}
	if breaks > 0 {
		return fmt.Errorf("%w: %d of %d changes", errBreaks, breaks, len(changes))
	}
	return nil
}

var errBreaks = errors.New("the new contract breaks deployed programs or events in transit")
