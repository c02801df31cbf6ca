package console

import (
	"net/http"

	"github.com/seambus/seambus/verify"
)

// WithVerification shows the latest result of [verify.Compare], and reports missing events as a
// problem on the overview. The latest function must not block, and returns nil until there is a
// result. A nil function is ignored.
func WithVerification(latest func() *verify.Report) Option {
	return option(func(c *console) error {
		c.verified = latest
		return nil
	})
}

type verifyPage struct {
	On     bool
	Report *verify.Report
}

func (c *console) verification(q *request) error {
	p := verifyPage{On: c.verified != nil}
	if p.On {
		p.Report = c.verified()
	}
	return q.render(http.StatusOK, "verify", "Did everything arrive?", p)
}
