package model

// encryption checks that the setting applies everywhere. A missing key needs no rule of its own: its
// attempts are Unavailable and call no handler, so each one that counts breaks a rule in noharm.go.
func (c *checker) encryption() {
	for _, place := range c.Plaintext {
		c.reportf(NoHarm, "content of an encrypted event is readable", "in %s", place)
	}
}
