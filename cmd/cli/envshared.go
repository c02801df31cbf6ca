package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/private"
)

// borrowed is a database whose address a configuration takes from a variable or a file.
type borrowed struct {
	from, database string
}

// warnOfVariables says if the variables may not give s what they give its service. Each service has
// its own environment, but this process has one for all. These are not errors, because services may
// really share a database.
func (all *services) warnOfVariables(c *cobra.Command, s *loadedService) {
	own := new(dotenv)
	if _, envFile, hasEnv := splitConfig(s.file); hasEnv {
		var err error
		if own, err = readVariables(envFile); err != nil {
			return // it has changed since s was loaded
		}
	}
	if names := own.unseenByDrivers(); names != nil {
		warnOnce(c, fmt.Sprintf("%s sets %s, but drivers read these only from the CLI's own environment: "+
			"set them there, or reference them in the config file as ${env:NAME}", own.file, strings.Join(names, ", ")))
	}
	s.borrowed = s.borrowedWith(own)
	for _, other := range all.loaded {
		sameService := other.file == s.file || s.config.Service != "" && other.config.Service == s.config.Service
		i := slices.IndexFunc(s.borrowed, func(b borrowed) bool { return slices.Contains(other.borrowed, b) })
		if i >= 0 && !sameService {
			warnOnce(c, fmt.Sprintf("%s and %s both read their database address from %s, so the same database is used for both. "+
				"If each service has its own, pass a .env file for each: --config FILE%sFILE.env", other.file, s.file, s.borrowed[i].from, envMark))
			return
		}
	}
}

// borrowedWith leaves out the database of the transport sql, which services always share.
func (s *loadedService) borrowedWith(own *dotenv) (all []borrowed) {
	names := []string{s.config.InboxDatabase()}
	for name := range s.config.Outboxes {
		names = append(names, s.config.OutboxDatabase(name))
	}
	slices.Sort(names)
	for _, name := range names {
		for _, from := range private.Of((*config.Stack)(nil)).DatabaseReferences(s.config, name) {
			if _, inFile := own.byName[strings.TrimSuffix(strings.TrimPrefix(from, "${env:"), "}")]; inFile {
				from += " in " + own.file
			}
			link := s.config.Databases[name].URL // its String may hide the server
			all = append(all, borrowed{from, link.Scheme + "://" + link.Host + "/" + link.Name})
		}
	}
	return all
}

// warnOnce prints a warning, unless c has printed it. Some commands load their files several times.
func warnOnce(c *cobra.Command, text string) {
	if _, printed := c.Annotations[text]; printed {
		return
	}
	if c.Annotations == nil {
		c.Annotations = make(map[string]string)
	}
	c.Annotations[text] = "printed"
	sayf(c.ErrOrStderr(), "seambus: warning: %s\n", text)
}
