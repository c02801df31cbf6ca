package config

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport"
)

// Only this file writes the text of a database's URL. Each parameter reaches the driver as
// the user wrote it, and in the same order, because the drivers decode parameters differently.

// Link is the URL of a database. When printed, it leaves out the user, the password and the
// parameters.
type Link struct {
	// Scheme is postgres, mysql or sqlite.
	Scheme string
	// Host is the host and port, as written.
	Host string
	// Name is the database's name, or the file's path.
	Name     string
	user     string
	password transport.Secret
	rawHost  string // Host with its escapes: %3A in a socket's directory does not begin a port
	query    []parameter
	doubt    password.Doubt

	reload func() Link // returns the link with the current credentials; nil if it refers to no file
}

type parameter struct {
	name  string
	value transport.Secret // decoded
	text  transport.Secret // name=value for the driver
}

// String returns the link without user, password and parameters. If an @ follows the host, it also
// leaves out host and name, because they may be parts of a password that was not escaped.
func (l Link) String() string {
	if l.Scheme == "" {
		return ""
	}
	if l.doubt.All() {
		return l.Scheme + "://(hidden)"
	}
	address := l.Scheme + "://" + l.Host
	if l.Scheme != sqliteScheme && l.Name != "" {
		address += "/"
	}
	return address + l.Name
}

// MarshalText is String.
func (l Link) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// parseLink parses the URL of a database, and tells r of its secrets.
func parseLink(r *file.Resolver, text string, trusted bool) (Link, error) {
	u, err := r.DatabaseURL(text, trusted)
	l := Link{
		Scheme: cmp.Or(map[string]string{"postgresql": postgresScheme, "mariadb": mysqlScheme}[u.Scheme], u.Scheme),
		Name:   file.Unescape(u.Path), Host: file.Unescape(u.Host), rawHost: u.Host, doubt: u.Doubt,
		user: file.Unescape(u.User), password: transport.NewSecret(file.Unescape(u.Password)),
	}
	if u.Trusted {
		r.Hide(l.password.Reveal())
	}
	for _, q := range u.Query {
		l = l.with(q[0], q[1])
		name := file.Unescape(q[0])
		value := l.value(name)
		if u.Trusted && password.IsSecret(name) {
			r.Hide(value)
		}
		if l.Scheme == postgresScheme && (name == "dbname" || name == "database") {
			l.Name = cmp.Or(value, l.Name)
		}
	}
	return l, err
}

// escapeSyntax escapes the characters that one of the drivers refuses or takes for the URL's syntax.
var escapeSyntax = strings.NewReplacer(" ", "%20", "=", "%3D", "/", "%2F", ";", "%3B", "#", "%23", "?", "%3F", "@", "%40")

// with returns l with one more parameter at its end. Name and value are written as in a URL.
func (l Link) with(name, value string) Link {
	plain := strings.ReplaceAll(value, "+", " ")
	if l.Scheme == postgresScheme { // pgx keeps a plus sign, and ignores spaces around a value
		value = strings.Trim(value, " ")
		plain = value
	}
	text := strings.ReplaceAll(name, "/", "%2F") + "=" + escapeSyntax.Replace(value)
	l.query = append(slices.Clip(l.query), parameter{file.Unescape(name), transport.NewSecret(file.Unescape(plain)), transport.NewSecret(text)})
	return l
}

// withDefault is like with, but does nothing if l has the parameter.
func (l Link) withDefault(name, value string) Link {
	if l.has(name) {
		return l
	}
	return l.with(name, value)
}

// without returns l without the parameters whose names match.
func (l Link) without(match func(name string) bool) Link {
	l.query = slices.DeleteFunc(slices.Clone(l.query), func(p parameter) bool { return match(p.name) })
	return l
}

// values returns the values of the parameters with one of these names.
func (l Link) values(names ...string) (values []string) {
	for _, p := range l.query {
		if slices.Contains(names, p.name) {
			values = append(values, p.value.Reveal())
		}
	}
	return values
}

func (l Link) has(names ...string) bool { return l.values(names...) != nil }

// value returns the last value of a parameter, as the drivers of PostgreSQL and MySQL do.
func (l Link) value(name string) (last string) {
	for _, value := range l.values(name) {
		last = value
	}
	return last
}

// dataSource returns the data source name for the driver. It appends the parameters that outbox and
// inbox need.
func (l Link) dataSource() string {
	switch l.Scheme {
	case sqliteScheme:
		l = l.withPragma("journal_mode", "WAL", "_journal").withPragma("synchronous", "FULL", "_sync").withPragma("busy_timeout", "10000", "_timeout")
		l = l.withDefault("_txlock", "immediate") // a transaction waits for the lock when it begins, instead of failing later
		return "file:" + strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23").Replace(l.Name) + l.queryText()
	case mysqlScheme:
		l = l.withDefault("interpolateParams", "true") // saves a round trip for each statement
		server := "tcp(" + l.address() + ")"
		if strings.HasPrefix(l.Host, "/") {
			server = "unix(" + l.Host + ")"
		}
		return l.credentials() + server + "/" + url.PathEscape(l.Name) + l.queryText()
	default:
		if file.Unescape(l.rawHost) != l.Host { // Host was changed after parsing
			l.rawHost = file.EscapeValue(l.Host)
		}
		return l.Scheme + "://" + l.credentials() + escapeSyntax.Replace(l.rawHost) + "/" + url.PathEscape(l.Name) + l.queryText()
	}
}

// withPragma sets a pragma of SQLite, unless l sets it in one of the driver's three spellings.
func (l Link) withPragma(name, value, alias string) Link {
	sets := func(pragma string) bool { return strings.Contains(strings.ToLower(pragma), name) }
	if l.has("_"+name, alias) || slices.ContainsFunc(l.values("_pragma"), sets) {
		return l
	}
	return l.with("_pragma", name+"("+value+")")
}

func (l Link) credentials() string {
	switch secret := l.password.Reveal(); {
	case l.Scheme == postgresScheme && l.user+secret != "":
		return url.UserPassword(l.user, secret).String() + "@"
	case l.user == "":
		return ""
	case secret == "":
		return l.user + "@"
	default:
		return l.user + ":" + secret + "@" // MySQL's driver does not decode them
	}
}

func (l Link) queryText() string {
	var text strings.Builder
	separator := "?"
	for _, p := range l.query {
		text.WriteString(separator + p.text.Reveal())
		separator = "&"
	}
	return text.String()
}

// GoString is String.
func (l Link) GoString() string { return l.String() }
