package cli

import (
	"slices"

	"github.com/spf13/cobra"
)

// tasks are the sections of the help. Cobra sorts the commands of a section by name.
var tasks = []struct {
	title    string
	commands []string
}{
	{"Monitoring:", []string{"status", "trace", "verify"}},
	{"Manual testing:", []string{"publish", "tail"}},
	{"Failed and blocked events:", []string{"deadletter", "inbox", "outbox", "waiting"}},
	{"Maintenance:", []string{"backfill", "erase", "log", "schedule", "swap"}},
	{"Deployment:", []string{"check", "contract", "create", "describe", "drill", "migrate"}},
	{"Long-running processes:", []string{"bridge", "console", "metrics", "relay"}},
	{"Other commands:", []string{"completion", "help", "version"}},
}

// groupByTask puts each command into its section of the help.
func groupByTask(root *cobra.Command) {
	for _, task := range tasks {
		root.AddGroup(&cobra.Group{ID: task.title, Title: task.title})
		for _, c := range root.Commands() {
			if slices.Contains(task.commands, c.Name()) {
				c.GroupID = task.title
			}
		}
	}
}
