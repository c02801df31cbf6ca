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
	{"See whether events flow:", []string{"status", "trace", "verify"}},
	{"Try it by hand:", []string{"publish", "tail"}},
	{"Deal with events that fail or wait:", []string{"deadletter", "inbox", "outbox", "waiting"}},
	{"Change groups, brokers and data:", []string{"backfill", "erase", "log", "schedule", "swap"}},
	{"Prepare a release:", []string{"check", "contract", "create", "describe", "drill", "migrate"}},
	{"Run as a process:", []string{"bridge", "console", "metrics", "relay"}},
	{"About this command:", []string{"completion", "help", "version"}},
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
