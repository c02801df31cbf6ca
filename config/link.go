package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport"
)

// Only this file reads and writes the text of a database's URL. Each parameter reaches the driver as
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

// parts contains the parts of a URL. Unlike net/url it allows a list of hosts, and references in
// any place.
type parts struct {
	scheme, user, password, host, path string
	query                              []pair
	hasPassword                        bool
	doubt                              password.Doubt
}

type pair struct{ name, value string }

var (
	errNoURL       = errors.New("is not a URL")
	errCutPassword = errors.New("has a / or ? in its user or password: write %2F or %3F")
	// hostList matches hosts whose ports are numbers or references.
	hostList = regexp.MustCompile(`^((\[[^\]]*\]|[^:,]*)(:[\d\x00]*)?(,|$))*$`)
)

// takeApart splits a URL. It does not resolve references, so their values need no escaping. If decode
// is false, the parts keep their escapes.
func takeApart(text string, decode bool) (parts, error) {
	var refs []string
	text = reference.ReplaceAllStringFunc(text, func(ref string) string {
		refs = append(refs, ref)
		return "\x00" + strconv.Itoa(len(refs)-1) + "\x00"
	})
	var errs []error
	back := func(s string) string {
		plain, err := url.PathUnescape(s)
		errs = append(errs, err)
		if decode {
			s = plain
		}
		for i, ref := range refs {
			s = strings.ReplaceAll(s, "\x00"+strconv.Itoa(i)+"\x00", ref)
		}
		return s
	}
	scheme, rest, ok := strings.Cut(text, "://")
	if !ok || scheme == "" || strings.ContainsAny(scheme, "\x00@:/") {
		return parts{}, errNoURL
	}
	rest, query, _ := strings.Cut(rest, "?")
	p := parts{scheme: strings.ToLower(scheme)}
	if p.scheme != sqliteScheme {
		p.doubt = password.InURL(text)
		authority, path, _ := strings.Cut(rest, "/")
		if first, _, _ := strings.Cut(query, "="); strings.Contains(path+first, "@") { // otherwise a part of the password would be shown as a name
			return parts{}, errCutPassword
		}
		if at := strings.LastIndexByte(authority, '@'); at >= 0 {
			user, secret, has := strings.Cut(authority[:at], ":")
			p.user, p.password, p.hasPassword = back(user), back(secret), has
			authority = authority[at+1:]
		}
		if onlyReferences(p.password) { // it needs no escaping, so it has not ended early
			p.doubt = password.InURL("://?" + strings.ReplaceAll(query, "@", "%40"))
		}
		if p.doubt.All() && !hostList.MatchString(authority) {
			return parts{}, errCutPassword
		}
		p.host, rest = back(authority), path
	}
	p.path = back(rest)
	for q := range strings.SplitSeq(query, "&") {
		if q == "" {
			continue
		}
		name, value, has := strings.Cut(q, "=")
		if !has {
			value = "true"
		}
		if decode {
			value = strings.ReplaceAll(value, "+", "%20")
		}
		p.query = append(p.query, pair{back(name), back(value)})
	}
	if errors.Join(errs...) != nil {
		return parts{}, errors.New("is a URL with a wrong escape")
	}
	return p, nil
}

// link parses the URL of a database.
func (r *resolver) link(text string, trusted bool) (Link, error) {
	text, trusted, err := r.expandStart(text, trusted)
	if err != nil {
		return Link{}, err
	}
	if strings.HasPrefix(text, sqliteScheme+"://") && !strings.Contains(text, "?") { // the path of a file is not a secret
		r.secrets = slices.DeleteFunc(r.secrets, func(s string) bool { return literal(s) == text })
	}
	p, err := takeApart(text, false)
	if err != nil {
		return Link{}, fmt.Errorf("%w: write postgres://user@host:5432/name, mysql://… or sqlite:///path", err)
	}
	if p.hasPassword && p.password != "" && !trusted && !onlyReferences(p.password) {
		return Link{}, errPlainSecret
	}
	var errs []error
	resolve := func(s string) string {
		return reference.ReplaceAllStringFunc(s, func(ref string) string {
			v, _, err := r.expand(ref)
			errs = append(errs, err)
			return escapeValue.Replace(v)
		})
	}
	l := Link{
		Scheme: cmp.Or(map[string]string{"postgresql": postgresScheme, "mariadb": mysqlScheme}[p.scheme], p.scheme),
		Name:   unescape(resolve(p.path)), rawHost: resolve(p.host), doubt: p.doubt,
		user: unescape(resolve(p.user)), password: transport.NewSecret(unescape(resolve(p.password))),
	}
	l.Host = unescape(l.rawHost)
	if trusted && p.password != "" {
		r.secrets = append(r.secrets, l.password.Reveal())
	}
	for _, q := range p.query {
		name := unescape(q.name)
		if password.IsSecret(name) && !trusted && !onlyReferences(q.value) {
			return Link{}, errPlainSecret
		}
		l = l.with(q.name, resolve(q.value))
		value := l.value(name)
		if trusted && password.IsSecret(name) && value != "" {
			r.secrets = append(r.secrets, value)
		}
		if l.Scheme == postgresScheme && (name == "dbname" || name == "database") {
			l.Name = cmp.Or(value, l.Name)
		}
	}
	return l, errors.Join(errs...)
}

var (
	// escapeValue escapes the value of a reference, so that every driver reads it as plain text.
	escapeValue = strings.NewReplacer("%", "%25", "+", "%2B", "&", "%26", " ", "%20")
	// escapeSyntax escapes the characters that one of the drivers refuses or takes for the URL's syntax.
	escapeSyntax = strings.NewReplacer(" ", "%20", "=", "%3D", "/", "%2F", ";", "%3B", "#", "%23", "?", "%3F", "@", "%40")
)

// unescape decodes a part whose escapes takeApart has checked.
func unescape(s string) string {
	plain, _ := url.PathUnescape(s)
	return plain
}

// with returns l with one more parameter at its end. Name and value are written as in a URL.
func (l Link) with(name, value string) Link {
	plain := strings.ReplaceAll(value, "+", " ")
	if l.Scheme == postgresScheme { // pgx keeps a plus sign, and ignores spaces around a value
		value = strings.Trim(value, " ")
		plain = value
	}
	text := strings.ReplaceAll(name, "/", "%2F") + "=" + escapeSyntax.Replace(value)
	l.query = append(slices.Clip(l.query), parameter{unescape(name), transport.NewSecret(unescape(plain)), transport.NewSecret(text)})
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
		if unescape(l.rawHost) != l.Host { // Host was changed after parsing
			l.rawHost = escapeValue.Replace(l.Host)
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

var errPlainSecret = errors.New("contains a password in plain text: write ${env:NAME} or ${file:/path} instead")

// GoString is String.
func (l Link) GoString() string { return l.String() }
