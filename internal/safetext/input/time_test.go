package input_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/safetext/input"
)

func TestTimeAcceptsWhatPeopleType(t *testing.T) {
	now := time.Date(2027, 1, 10, 14, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2d": "08 14:00", "1.5d": "09 02:00", "1d2h": "09 12:00", " 90m ": "10 12:30", "2027-01-08": "08 00:00", "2027-01-08 14:00": "08 14:00",
		"2027-01-08 14:00:00": "08 14:00", "2027-01-08T14:00+01:00": "08 13:00", "2027-01-08T14:00:00.5Z": "08 14:00",
		"d": "", "2dx": "", "1d2": "", "2027-13-01": "", "14:00": "",
	} {
		at, err := input.Time(text, now)
		if got := at.UTC().Format("02 15:04"); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%q is %s, %v, want %q", text, got, err, want)
		}
	}
}
