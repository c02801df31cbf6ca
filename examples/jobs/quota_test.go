package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// provider accepts ten calls in each 15 minutes.
type provider struct {
	mu    sync.Mutex
	reset time.Time
	left  int
}

func (p *provider) call() *http.Response {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); !now.Before(p.reset) {
		p.reset, p.left = now.Truncate(15*time.Minute).Add(15*time.Minute), 10
	}
	if p.left == 0 {
		return &http.Response{StatusCode: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {p.reset.UTC().Format(http.TimeFormat)}}}
	}
	p.left--
	return &http.Response{StatusCode: http.StatusOK}
}

// sendMails gives the provider 150 mails, and returns a second before its 15th period ends.
func sendMails(k *bustest.Kit, errorOf func(*http.Response) error) {
	p := new(provider)
	bus.Subscribe(k.Bus(), BulkMails, "mailer", bus.Call(func(context.Context, MailDue) (struct{}, error) {
		return struct{}{}, errorOf(p.call()) //nolint:bodyclose // it has no body
	}, nil))
	k.Start()
	var mails []event.Event
	for n := range 150 {
		mails = append(mails, MailDue{To: fmt.Sprint(n)})
	}
	k.Record(BulkMails, mails...)
	<-time.After(15*15*time.Minute - time.Second)
}

func TestQuotaOf15MinutesMakesNoDeadLetter(t *testing.T) {
	testlevel.Nightly(t)
	inVirtualTime(t, func(_ *testing.T, k *bustest.Kit) {
		sendMails(k, ErrorOf)
		k.DeadLettered().Want(0)
		k.Handled().Want(150) // so each period was used fully
		k.Stop()
	})
}

// Ten attempts are ten periods, in which the provider accepts 100 mails.
func TestRetryAfterAloneMakesDeadLetters(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, k *bustest.Kit) {
		sendMails(k, func(res *http.Response) error {
			if res.StatusCode == http.StatusOK {
				return nil
			}
			return bus.RetryAfter(errors.New("too many calls"), delayOf(res.Header.Get("Retry-After")))
		})
		k.DeadLettered().Want(50)
		k.Handled().Want(100)
		k.Stop()
	})
}

// One key is too few for the bus to notice an outage by itself.
func TestSingleMailSurvivesAnHourWithoutItsProvider(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inVirtualTime(t, func(_ *testing.T, k *bustest.Kit) {
				repaired := time.Now().Add(time.Hour)
				Service{}.registerMailer(k.Bus(), func(context.Context, MailDue) (string, error) {
					if time.Now().After(repaired) {
						return "", nil
					}
					return "", ErrorOf(&http.Response{StatusCode: status})
				})
				k.Start()
				k.Record(UrgentMails, MailDue{To: "ann"})
				<-time.After(2 * time.Hour)
				k.Handled().Want(1)
			})
		})
	}
}

func TestBadRequestIsNotRepeated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		var calls atomic.Int64
		Service{}.registerMailer(k.Bus(), func(context.Context, MailDue) (string, error) {
			calls.Add(1)
			return "", ErrorOf(&http.Response{StatusCode: http.StatusBadRequest})
		})
		k.Start()
		k.Record(BulkMails, MailDue{To: "not an address"})
		<-time.After(time.Hour)
		k.DeadLettered().Want(1)
		k.Stop()
		if n := calls.Load(); n != 1 {
			t.Errorf("the provider got %d calls", n)
		}
	})
}

func TestRetryAfterIsSecondsOrADate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, _ *bustest.Kit) {
		for header, want := range map[string]time.Duration{
			"900": 15 * time.Minute, "Sat, 01 Jan 2000 00:15:00 GMT": 15 * time.Minute, "4000000000": time.Hour,
			"Fri, 31 Dec 1999 00:00:00 GMT": 0, "": 0, "-1": 0, "soon": 0,
		} {
			if got := delayOf(header); got != want {
				t.Errorf("%q gives %v, want %v", header, got, want)
			}
		}
	})
}
