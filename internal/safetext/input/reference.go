package input

import (
	"errors"
)

// ErrReference marks a reference in a configuration that has no value. Its text begins the error's sentence.
var ErrReference = errors.New("refers to")
