package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/internal/ops/contract"
)

type describeFlags struct {
	configFlags
	asJSON, mermaid, asyncAPI bool
	contracts                 string
	publishes                 []string
}

func describeCommand(own ownDrivers) *cobra.Command {
	f := new(describeFlags)
	f.own = own
	c := &cobra.Command{
		Use: "describe", Short: "Show the topology of a config file: topics, groups, middleware, tables and queues", Args: usage(cobra.NoArgs),
		Long: `Shows the components that a config file defines and how they are connected, without opening any connections. Handlers, and subscriptions
that are not in the file, are known only to the program. To include them, call Stack.Describe or Bus.Describe there.`,
		Example: "  seambus describe --config seambus.yaml\n  seambus describe --config seambus.yaml --mermaid\n" +
			"  seambus describe --config seambus.yaml --asyncapi --contracts contracts",
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c.OutOrStdout()) },
	}
	c.Flags().StringVar(&f.file, "config", "", "the config `FILE`")
	c.Flags().Var(&f.set, "set", "override a setting, for example transport=memory")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.Flags().BoolVar(&f.mermaid, "mermaid", false, "print a Mermaid flowchart")
	c.Flags().BoolVar(&f.asyncAPI, "asyncapi", false, "print an AsyncAPI 3.0 document; requires --contracts")
	c.Flags().StringVar(&f.contracts, "contracts", "", "contract file or `DIRECTORY` with the topics' schemas, as written by bustest.Contract")
	c.Flags().StringSliceVar(&f.publishes, "publishes", nil,
		"with --asyncapi: the `TOPICS` that the service publishes to (default: all topics in --contracts that it does not subscribe to)")
	return c
}

func (f *describeFlags) run(out io.Writer) error {
	switch {
	case f.asJSON && f.mermaid || f.asyncAPI && (f.asJSON || f.mermaid):
		return fmt.Errorf("%w: choose one of --json, --mermaid and --asyncapi", errUsage)
	case f.asyncAPI != (f.contracts != ""):
		return fmt.Errorf("%w: --asyncapi and --contracts must be used together", errUsage)
	case len(f.publishes) > 0 && !f.asyncAPI:
		return fmt.Errorf("%w: --publishes requires --asyncapi", errUsage)
	}
	cfg, err := f.load()
	if err != nil {
		return err
	}
	d, err := cfg.Describe()
	if err != nil {
		return err
	}
	switch {
	case f.asJSON:
		return printJSON(out, d)
	case f.asyncAPI:
		return f.printAsyncAPI(out, d)
	case f.mermaid:
		_, err = io.WriteString(out, d.Mermaid())
	default:
		_, err = fmt.Fprint(out, d)
	}
	return err
}

func (f *describeFlags) printAsyncAPI(out io.Writer, d wiring.Bus) error {
	contracts, err := contract.ReadFiles(f.contracts)
	if err != nil {
		return err
	}
	doc, err := contract.AsyncAPI(contract.Service{Wiring: d, Contracts: contracts, Publishes: f.publishes})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s\n", doc)
	return err
}
