package main

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/seambus/seambus/bus"
)

// ErrorOf returns the handler's error for a provider's response.
func ErrorOf(res *http.Response) error {
	if res.StatusCode < http.StatusMultipleChoices {
		return nil
	}
	err := fmt.Errorf("the provider answered %d", res.StatusCode)
	switch res.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return bus.RetryAfter(bus.Unavailable(err), delayOf(res.Header.Get("Retry-After")))
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return bus.Permanent(err) // a retry cannot fix it
	default:
		return err
	}
}

// delayOf reads seconds or a date. For other text it returns zero, and the bus chooses the delay.
// The result is at most an hour, so that a wrong header cannot delay an event for years.
func delayOf(retryAfter string) time.Duration {
	var delay time.Duration
	if seconds, err := strconv.ParseUint(retryAfter, 10, 32); err == nil {
		delay = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(retryAfter); err == nil {
		delay = time.Until(at)
	}
	return min(max(delay, 0), time.Hour)
}
