package model

import (
	"slices"
	"testing"
)

func TestEventsMustNotWaitForAnotherBroker(t *testing.T) {
	t.Parallel()
	for sentAt, want := range map[Time]bool{12: false, 30: true} {
		h := &History{
			Writes:        []Write{{Begin: 9, End: 10, Events: []Event{{Name: "a", ID: "a"}}}},
			Sends:         []Send{{At: sentAt, Name: "a"}},
			BrokerOutages: []BrokerOutage{{Begin: 5, End: 70, Others: []string{"a"}, Within: 5}},
		}
		if found := Check(h); slices.ContainsFunc(found, func(v Violation) bool { return v.Rule == "waits for another broker" }) != want {
			t.Errorf("sent at %d: found %v", sentAt, found)
		}
	}
}
