package config

import "github.com/seambus/seambus/internal/events/header"

// checkPropagated checks the propagate_headers setting.
func (c *Config) checkPropagated() {
	if err := header.CheckPropagated(c.PropagateHeaders); err != nil {
		c.wrong(err.Error(), "correct the list", "propagate_headers")
	}
}
