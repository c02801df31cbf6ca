package consume

import (
	"fmt"
	"path"
	"regexp"
	"runtime"
	"strings"
)

// PanickedAt returns the place of the panic that the calling deferred function has recovered.
func PanickedAt() string {
	pcs := make([]uintptr, 16)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)]) // skip Callers, this function and the deferred one
	for {
		f, more := frames.Next()
		if f.File != "" && !strings.HasPrefix(f.Function, "runtime.") {
			return fmt.Sprintf("%s/%s:%d", path.Base(path.Dir(f.File)), path.Base(f.File), f.Line)
		}
		if !more {
			return ""
		}
	}
}

// arguments matches the words that a stack shows after the name of a function.
var arguments = regexp.MustCompile(`(?m)^(\S+)\([^()]*\)$`)

// Frames returns the functions and lines of a result of debug.Stack, from the panic on. It leaves
// out the arguments, because they may be numbers or bytes of an event.
func Frames(stack []byte) string {
	text := arguments.ReplaceAllString(string(stack), "$1")
	if _, below, ok := strings.Cut(text, "\npanic\n"); ok {
		_, text, _ = strings.Cut(below, "\n") // the line of the runtime's own file
	}
	return strings.TrimSpace(text)
}
