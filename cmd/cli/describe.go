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
		Use: "describe", Short: "Show the parts of a configuration and their connections: topics, groups, middleware, tables, queues", Args: usage(cobra.NoArgs),
		Long: `Shows the parts of a configuration and their connections. The command connects to nothing. It cannot show handlers, or subscriptions that
are not in the file, because only the program knows them. To see these too, call Stack.Describe or Bus.Describe in the program.`,
		Example: "  seambus describe --config seambus.yaml\n  seambus describe --config seambus.yaml --mermaid\n" +
			"  seambus describe --config seambus.yaml --asyncapi --contracts contracts",
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c.OutOrStdout()) },
	}
	c.Flags().StringVar(&f.file, "config", "", "the configuration `FILE`")
	c.Flags().Var(&f.set, "set", "set a key of the configuration, for example transport=memory")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.Flags().BoolVar(&f.mermaid, "mermaid", false, "print a flowchart in Mermaid's language")
	c.Flags().BoolVar(&f.asyncAPI, "asyncapi", false, "print an AsyncAPI 3.0 document; needs --contracts")
	c.Flags().StringVar(&f.contracts, "contracts", "", "the contract file or `DIRECTORY` with the schemas of the topics, as bustest.Contract writes them")
	c.Flags().StringSliceVar(&f.publishes, "publishes", nil,
		"the `TOPICS` that the service publishes to, for --asyncapi (default: all topics of --contracts that the file does not subscribe to)")
	return c
}

func (f *describeFlags) run(out io.Writer) error {
	switch {
	case f.asJSON && f.mermaid || f.asyncAPI && (f.asJSON || f.mermaid):
		return fmt.Errorf("%w: choose one of --json, --mermaid and --asyncapi", errUsage)
	case f.asyncAPI != (f.contracts != ""):
		return fmt.Errorf("%w: --asyncapi and --contracts can only be used together", errUsage)
	case len(f.publishes) > 0 && !f.asyncAPI:
		return fmt.Errorf("%w: --publishes needs --asyncapi", errUsage)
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
