package trail

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// TraceURL is the address of a trace in a tracing system, with a placeholder for its id. It is empty
// if there is no such system.
type TraceURL string

const (
	traceIDPlaceholder = "{trace_id}"
	traceURLExample    = "https://jaeger.example.com/trace/" + traceIDPlaceholder
)

// Check returns an error if p is neither empty nor usable. The error reads well after the name of
// the setting.
func (p TraceURL) Check() error {
	if p == "" {
		return nil
	}
	u, err := url.Parse(string(p)) // it refuses braces in a host, so an id never chooses the server
	switch {
	case err != nil && strings.Contains(string(p), "@"): // the text may contain a password
		return errors.New("is not a URL: write it like " + traceURLExample)
	case err == nil && u.User != nil:
		return errors.New("contains a user or a password, which every reader would see: remove the part before the @")
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		return fmt.Errorf("is %q, want an http or https URL with a fixed host, such as %s", p, traceURLExample)
	case !strings.Contains(string(p), traceIDPlaceholder):
		return fmt.Errorf("is %q: put %s where the trace ID belongs, as in %s", p, traceIDPlaceholder, traceURLExample)
	}
	return nil
}

// Of returns the address of a trace. It returns "" if p or id is empty.
func (p TraceURL) Of(id string) string {
	if id == "" {
		return ""
	}
	escaped := strings.ReplaceAll(url.QueryEscape(id), "+", "%20") // valid in a path and in a query
	return strings.ReplaceAll(string(p), traceIDPlaceholder, escaped)
}
