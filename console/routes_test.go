package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/testkit/released"
)

func TestReleasedRoutesOfTheConsoleStay(t *testing.T) {
	t.Parallel()
	released.Check(t, "console-routes.txt", console.Routes())
}

func TestEveryRouteRefusesUsersWithoutItsRight(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, route := range console.Routes() {
		method, link, _ := strings.Cut(strings.TrimSuffix(route, "{$}"), " /")
		s.User = console.User{Name: "eve", Changes: true}
		s.has(s.do(http.StatusForbidden, method, link, nil), "not allowed to see")
		if method == http.MethodGet {
			continue
		}
		for _, user := range []console.User{{Name: "bob", Reads: true}, {Name: " ", Reads: true, Changes: true}} {
			s.User = user
			s.has(s.do(http.StatusForbidden, method, link, nil), "read-only access")
		}
	}
}
