package sqllog

import (
	"github.com/seambus/seambus/internal/private"
)

// internals has the functions that only other packages of Seambus call; see package private.
type internals struct{}

type privateAPI = private.API[internals]

var _ = new(Transport).privateAPI // the linter does not see its use in other packages
