package errtext

import "slices"

// Reworded returns an error with this text, in which errors.Is and errors.As find the causes. Use it
// where the texts of the causes would only repeat it. Nil causes are left out.
func Reworded(text string, causes ...error) error {
	return &rewordedError{text, slices.DeleteFunc(causes, func(err error) bool { return err == nil })}
}

type rewordedError struct {
	text   string
	causes []error
}

func (e *rewordedError) Error() string   { return e.text }
func (e *rewordedError) Unwrap() []error { return e.causes }
