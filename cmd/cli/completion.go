package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// completionCommand replaces cobra's own, which has no examples and succeeds for a misspelt shell.
func completionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "completion bash|zsh|fish|powershell", Short: "Generate a shell completion script",
		Long: `Prints a script that completes commands, flags, groups and topics. Group and topic names come from the config files that appear earlier on
the command line. Completion opens no connections and requires no environment variables.`,
		Example:   "  source <(seambus completion bash)\n  seambus completion fish >~/.config/fish/completions/seambus.fish",
		ValidArgs: []string{"bash", "zsh", "fish", "powershell"},
		Args:      usage(cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs)),
		RunE: func(c *cobra.Command, args []string) error {
			root, out := c.Root(), c.OutOrStdout()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(out, true)
			case "zsh":
				return root.GenZshCompletion(out)
			case "fish":
				return root.GenFishCompletion(out, true)
			default:
				return root.GenPowerShellCompletionWithDesc(out)
			}
		},
	}
}

// completeNames returns the completion of --group or --topic.
func completeNames(kind string) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		known := newNames()
		for _, file := range configsOf(c) {
			known.addDeclared(file)
		}
		found := slices.DeleteFunc(known.sorted(kind), func(name string) bool {
			return !strings.HasPrefix(name, typed) || topicnames.Check(kind, name) != nil // other text may be a secret, or mean something to the shell
		})
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

// readYAML reads the configuration that a value of --config names, without checks and references.
// The result is a mapping without aliases. It leaves out the parts that are not valid YAML.
func readYAML(value string) (root *yaml.Node, valid bool) {
	file, _, _ := splitConfig(value)
	text, err := input.ReadFile(file, maxFileBytes)
	if err != nil {
		text = nil
	}
	return private.Of((*config.Stack)(nil)).Document(text)
}

// commaList is a list that may also be one string with commas.
type commaList []string

func (l *commaList) UnmarshalYAML(n *yaml.Node) error {
	if n.Tag != "!!str" {
		return n.Decode((*[]string)(l))
	}
	*l = strings.Fields(strings.ReplaceAll(n.Value, ",", " "))
	return nil
}

// addDeclared adds the names in the text of a configuration. It ignores all mistakes.
func (n names) addDeclared(value string) {
	var file struct {
		Service            string
		Topics, Encryption map[string]yaml.Node
		Watch, Retired     commaList
		Subscriptions      map[string]struct {
			DeadLetterTopic string `yaml:"dead_letter_topic"`
		}
	}
	root, _ := readYAML(value)
	_ = root.Decode(&file) // after a wrong type the other keys are still read
	for name, s := range file.Subscriptions {
		n.addSubscription(name)
		n.add(s.DeadLetterTopic, "")
	}
	for _, name := range file.Retired {
		n.addSubscription(name)
	}
	for _, topic := range file.Watch {
		n.add(topic, watchstore.Group(file.Service))
	}
	for _, topic := range slices.Concat(slices.Collect(maps.Keys(file.Topics)), slices.Collect(maps.Keys(file.Encryption))) {
		n.add(topic, "")
	}
}
