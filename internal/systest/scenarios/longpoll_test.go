package scenarios_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"
)

// keepLongPolls returns an endpoint of the SQS emulator at which a poll waits until it has a message, or
// until its time is over.
//
// The emulator itself ends all polls of a queue for each message, and gives the message to the oldest
// poll. A distant process is the last to poll again, so it would get a message only by chance.
func keepLongPolls(w *world) string {
	emulator, err := url.Parse(w.url)
	must(w.t, err)
	connections := &http.Transport{MaxIdleConnsPerHost: 256}
	proxy := httputil.NewSingleHostReverseProxy(emulator)
	proxy.Transport = longPolls{connections}
	proxy.ErrorHandler = func(answer http.ResponseWriter, _ *http.Request, err error) {
		http.Error(answer, err.Error(), http.StatusBadGateway)
	}
	server := httptest.NewServer(proxy)
	w.t.Cleanup(connections.CloseIdleConnections)
	w.t.Cleanup(server.Close)
	return server.URL
}

// longPolls repeats a poll that has ended early without a message.
type longPolls struct{ next http.RoundTripper }

func (l longPolls) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("X-Amz-Target") != "AmazonSQS.ReceiveMessage" {
		return l.next.RoundTrip(r)
	}
	defer r.Body.Close()
	var poll map[string]any
	if err := json.NewDecoder(r.Body).Decode(&poll); err != nil {
		return nil, fmt.Errorf("read the poll: %w", err)
	}
	seconds, _ := poll["WaitTimeSeconds"].(float64)
	end := time.Now().Add(time.Duration(seconds) * time.Second)
	for {
		response, empty, err := l.once(r, poll)
		left := int(time.Until(end).Round(time.Second).Seconds())
		if !empty || left <= 0 {
			return response, err
		}
		poll["WaitTimeSeconds"] = left
	}
}

// once sends poll as the body of r, and reads the whole answer.
func (l longPolls) once(r *http.Request, poll map[string]any) (response *http.Response, empty bool, err error) {
	body, err := json.Marshal(poll)
	if err != nil {
		return nil, false, fmt.Errorf("write the poll: %w", err)
	}
	r = r.Clone(r.Context())
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	if response, err = l.next.RoundTrip(r); err != nil {
		return nil, false, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, false, fmt.Errorf("read the answer: %w", err)
	}
	response.Body = io.NopCloser(bytes.NewReader(answer))
	return response, response.StatusCode == http.StatusOK && !bytes.Contains(answer, []byte(`"MessageId"`)), nil
}
