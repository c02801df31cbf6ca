package replay

import "testing"

func TestBusyKeysDoNotWaitForOthers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		leased, ahead, steps int
		held, waits          bool
	}{
		"one event":      {leased: 10, ahead: 10, steps: 1, waits: true},
		"busy key":       {leased: 10, ahead: 10, steps: 2, held: true},
		"one held event": {leased: 10, ahead: 10, steps: 1, held: true, waits: true},
		"past events":    {leased: 10, ahead: 10, steps: 2, waits: true},
		"key given back": {leased: 10, ahead: 10, steps: 0},
		"only key":       {leased: 1, ahead: 10, steps: 1},
		"slow handlers":  {leased: 10, ahead: 0, steps: 1},
	} {
		l := &line{leased: c.leased, ahead: c.ahead}
		if l.join([]*key{{steps: c.steps, held: c.held}}); (l.open != nil) != c.waits {
			t.Errorf("%s: waits is %v, want %v", name, !c.waits, c.waits)
		}
	}
}
