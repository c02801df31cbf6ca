package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// plainWriter escapes every invisible character except tab and newline. Producers control the text
// of events, and control characters could change the terminal. The escapes are valid in JSON, so
// JSON output keeps its meaning.
type plainWriter struct {
	mu   sync.Mutex
	w    io.Writer
	rest []byte // the first bytes of an incomplete character
}

func (p *plainWriter) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.Concat(p.rest, text)
	var plain bytes.Buffer
	for len(all) > 0 && utf8.FullRune(all) {
		r, size := utf8.DecodeRune(all)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&plain, `\u%04x`, all[0])
		case unicode.IsPrint(r) || r == '\n' || r == '\t':
			plain.Write(all[:size])
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&plain, `\u%04x`, unit)
			}
		}
		all = all[size:]
	}
	p.rest = bytes.Clone(all)
	if _, err := p.w.Write(plain.Bytes()); err != nil {
		return 0, err
	}
	return len(text), nil
}
