package inbox_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

func TestAttemptsOfOneIDOnTwoTopicsAreCountedApart(t *testing.T) {
	t.Parallel()
	counts := newBundle(t, 1).in.Attempts()
	for _, topic := range []string{"orders", "orders", "orders", "billing"} {
		n, err := counts.Begin(t.Context(), middleware.Key{Group: "g", Source: "shop", ID: "1", Topic: topic})
		if err != nil || topic == "billing" && n != 1 {
			t.Errorf("the first attempt on billing is number %d, %v", n, err)
		}
	}
}

// The first format counts attempts without the topic. These counts are continued.
func TestAttemptsOfTheFirstFormatCount(t *testing.T) {
	t.Parallel()
	in := newBundle(t, 1).in
	for range 3 {
		if _, err := in.Attempts().Begin(t.Context(), middleware.Key{Group: "g", Source: "shop", ID: "1"}); err != nil {
			t.Fatal(err)
		}
	}
	k := middleware.Key{Group: "g", Source: "shop", ID: "1", Topic: "orders"}
	for want := 4; want < 6; want++ {
		if n, err := in.Attempts().Begin(t.Context(), k); err != nil || n != want {
			t.Errorf("attempt %d, %v; want %d", n, err, want)
		}
	}
}

func TestAttemptsOfTheLongestSourceAreCounted(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		k := middleware.Key{Group: "g", Source: strings.Repeat("s", 1024), ID: "1", Topic: "orders"}
		for want := 1; want < 3; want++ {
			if n, err := in.Attempts().Begin(t.Context(), k); err != nil || n != want {
				t.Errorf("attempt %d, %v; want %d", n, err, want)
			}
		}
	})
}
