package dispatch

import (
	"cmp"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// Monitor returns what follows the calls and failures of s.
func (s *Subscription) Monitor() *consume.Monitor { return s.monitor }

// watchFailures notes for seambus status whether the event fails, and whether it waits on the broker. err
// is the result of apply.
func (s *Subscription) watchFailures(msg *message.Message, k consume.Key, v consume.Verdict, err error) {
	if s.Attached == nil { // without an inbox no report is written
		return
	}
	if err != nil && consume.Of(msg).Parked.Sequence == 0 {
		s.monitor.Retrying.Note(envelopeOf(msg), v)
	} else {
		s.monitor.Retrying.Forget(k.Source, k.ID)
	}
	if cause := cmp.Or(err, v.Cause); cause != nil && wasTried(v, cause) {
		s.monitor.Failed(consume.ExampleOf(envelopeOf(msg), cause), errors.Is(cause, event.ErrUnavailable))
	}
}

// wasTried is false if the event only had to wait, or was interrupted.
func wasTried(v consume.Verdict, err error) bool {
	return v.Action != consume.Release && !errors.Is(err, errNoPermit) && !errors.Is(err, errPostponed)
}

// Reporter returns s as the inbox reports it. version is that of Seambus.
func (s *Subscription) Reporter(version string) consume.Reporter {
	o := &s.Settings
	member := consume.Member{
		Version: version, Started: time.Now(), Timeout: o.Timeout, Concurrency: s.AtOnce(),
		Attempts: o.Retry.Attempts(), LongestDelay: o.Retry.Longest(), RateLimit: o.RateLimit,
	}
	return consume.Reporter{Monitor: s.monitor, Standby: s.standby, Topic: s.Topic.Name(), Group: s.Group, Snapshot: func() consume.Snapshot {
		if s.InOutage() {
			return s.monitor.Snapshot(member, s.outageStatus().Since, true)
		}
		return s.monitor.Snapshot(member, s.stall.Since(), false)
	}}
}
