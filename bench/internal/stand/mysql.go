//go:build !earlier

package stand

import "github.com/seambus/seambus/outbox"

var openMySQL = outbox.OpenMySQL
