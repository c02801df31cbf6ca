package delivery

import "github.com/seambus/seambus/internal/flow/roster"

// Label names the inbox of the subscription, or is empty; see package roster.
func (sub *Subscription) Label() string { return roster.LabelOf(sub.values) }
