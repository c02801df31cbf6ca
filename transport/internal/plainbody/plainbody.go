// Package plainbody keeps net/http from cutting an answer to a call of the AWS SDK.
//
// The SDK closes the body of a request when the answer begins. On a busy machine net/http may check
// only then that the body has ended. The body's method WriteTo returns an error in this case, so
// net/http closes the connection. If the call was a receive, the messages in the answer may stay
// invisible until their lease ends. The method Read reports the end correctly.
package plainbody

import (
	"io"
	"net/http"
)

// Doer is an HTTP client as the AWS SDK uses it.
type Doer interface {
	Do(*http.Request) (*http.Response, error)
}

// Client sends requests whose bodies have no method WriteTo.
type Client struct{ Next Doer }

// Do replaces the body of req, and passes req to Next.
func (c Client) Do(req *http.Request) (*http.Response, error) {
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = struct{ io.ReadCloser }{req.Body}
	}
	return c.Next.Do(req)
}
