package status

import (
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/consume"
)

// judgeEncryption adds a warning if the group's processes report producers that do not encrypt.
func (g *Group) judgeEncryption() {
	var sources []string
	for i := range g.Processes {
		sources = append(sources, g.Processes[i].Unencrypted...)
	}
	if len(sources) == 0 {
		return
	}
	slices.Sort(sources)
	g.note(Warning, "unencrypted", "The topic is encrypted, but unencrypted events arrived in the last hour from "+
		strings.Join(slices.Compact(sources), ", ")+". "+consume.UnencryptedRemedy)
}
