// Package testlevel says which of the test commands runs a test.
//
//	make test      go test -short: nothing but Go, and PostgreSQL for the central tests
//	make check     the same with SEAMBUS_TEST_ALL_POSTGRES set: PostgreSQL for all, and the long tests
//	.ci/run        make test, and the tests that use a server, without the nightly ones and most duplicate cases
//	make test-all  go test -race, with all servers
//	make soak      go test with SEAMBUS_TEST_SOAK set: real time and great numbers
//
// The last two commands also run the tests of those above them. The first two must also pass on macOS,
// and on a developer's own PostgreSQL, which may ask for passwords and have only an ordinary role.
package testlevel

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// PostgresVariable has the address of the only server that make test uses.
const PostgresVariable = "SEAMBUS_TEST_POSTGRES_URL"

// All skips the test in make test and make check.
func All(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("make test-all runs this test")
	}
}

// Long marks a test that needs half a second of a processor, or more. Only make test skips it, and
// only if it runs all packages.
func Long(tb testing.TB) {
	tb.Helper()
	if os.Getenv("SEAMBUS_TEST_SKIP_LONG") != "" {
		tb.Skip("make check and make test-all run this test")
	}
}

// Nightly marks a test that is too slow for each change, such as one that runs a fleet of
// processes. Only the servers stage of .ci/run skips it.
func Nightly(tb testing.TB) {
	tb.Helper()
	if os.Getenv("SEAMBUS_TEST_SKIP_NIGHTLY") != "" {
		tb.Skip("make test-all runs this test")
	}
}

// Soak skips the test, except in make soak.
func Soak(tb testing.TB) {
	tb.Helper()
	if !Soaking() {
		tb.Skip("make soak runs this test")
	}
}

// Soaking reports whether make soak runs the tests.
func Soaking() bool { return os.Getenv("SEAMBUS_TEST_SOAK") != "" }

// Size returns the first value in make test, the second in make test-all and the third in
// make soak.
func Size[T any](test, all, soak T) T {
	switch {
	case Soaking():
		return soak
	case testing.Short():
		return test
	default:
		return all
	}
}

// central has the names of the top-level tests that called [Central].
var central sync.Map

// Central marks a top-level test of a central promise. This test and its subtests use PostgreSQL
// in make test too.
func Central(tb testing.TB) {
	tb.Helper()
	central.Store(tb.Name(), true)
}

func isCentral(tb testing.TB) bool {
	tb.Helper()
	top, _, _ := strings.Cut(tb.Name(), "/")
	_, found := central.Load(top)
	return found
}

// Duplicate marks a case that repeats a test on another database. If SEAMBUS_TEST_DUPLICATES is
// set, the case runs only if the test is [Central], or if that regular expression matches the
// package's directory followed by the test's name, such as /src/outbox/TestRecord/mysql.
func Duplicate(tb testing.TB) {
	tb.Helper()
	pattern := os.Getenv("SEAMBUS_TEST_DUPLICATES")
	if pattern == "" || isCentral(tb) {
		return
	}
	dir, err := os.Getwd()
	if err != nil {
		tb.Fatal(err)
	}
	if !regexp.MustCompile(pattern).MatchString(dir + "/" + tb.Name()) {
		tb.Skip("make test-all runs this case")
	}
}

// Server returns the environment variable that has the address or path of a server. In make test
// it skips the test, unless the test is [Central] and the server is PostgreSQL. In make check each
// test gets PostgreSQL. If the variable is not set, Server fails the test with CI=true, and skips it
// otherwise.
func Server(tb testing.TB, variable string) string {
	tb.Helper()
	getsPostgres := isCentral(tb) || os.Getenv("SEAMBUS_TEST_ALL_POSTGRES") != ""
	if !getsPostgres || variable != PostgresVariable {
		All(tb)
	}
	const remedy = `%s is not set: run scripts/services up all, then eval "$(scripts/services env all)"`
	value := os.Getenv(variable)
	switch {
	case value != "":
	case os.Getenv("CI") == "true":
		tb.Fatalf(remedy, variable)
	default:
		tb.Skipf(remedy, variable)
	}
	if variable == PostgresVariable {
		return plainURL(tb, value)
	}
	return value
}

// plainURL gives the URL of a developer's own PostgreSQL the form that tests expect. It has a port,
// because proxies dial its host. Its password is in a file, because tests write the URL into
// configurations, which refuse passwords.
func plainURL(tb testing.TB, address string) string {
	tb.Helper()
	u, err := url.Parse(address)
	if err != nil {
		tb.Fatalf("%s is not a URL", PostgresVariable) // err would show the password
	}
	if u.Host != "" && u.Port() == "" {
		u.Host += ":5432"
	}
	password, has := u.User.Password()
	if !has {
		return u.String()
	}
	file := filepath.Join(tb.TempDir(), "pgpass")
	line := "*:*:*:*:" + strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(password)
	if err := os.WriteFile(file, []byte(line), 0o600); err != nil { //nolint:gosec // the test's own directory
		tb.Fatal(err)
	}
	query := u.Query()
	query.Set("passfile", file)
	u.User, u.RawQuery = url.User(u.User.Username()), query.Encode()
	return u.String()
}
