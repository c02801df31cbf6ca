package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/transport"
)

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
	query    map[string][]transport.Secret
	reload   func() Link // returns the link with the current credentials; nil if it refers to no file
}

// String returns the link without user, password and parameters.
func (l Link) String() string {
	if l.Scheme == "" {
		return ""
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
}

type pair struct{ name, value string }

var errNoURL = errors.New("is not a URL")

// takeApart splits a URL. It does not resolve references, so their values need no escaping.
func takeApart(text string) (parts, error) {
	var refs []string
	text = reference.ReplaceAllStringFunc(text, func(ref string) string {
		refs = append(refs, ref)
		return "\x00" + strconv.Itoa(len(refs)-1) + "\x00"
	})
	var errs []error
	back := func(s string) string {
		s, err := url.PathUnescape(s)
		errs = append(errs, err)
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
		authority, path, _ := strings.Cut(rest, "/")
		if first, _, _ := strings.Cut(query, "="); strings.Contains(path+first, "@") { // otherwise a part of the password would be shown as a name
			return parts{}, errors.New("has a / or ? in its user or password: write %2F or %3F")
		}
		if at := strings.LastIndexByte(authority, '@'); at >= 0 {
			user, password, has := strings.Cut(authority[:at], ":")
			p.user, p.password, p.hasPassword = back(user), back(password), has
			authority = authority[at+1:]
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
		p.query = append(p.query, pair{back(name), back(strings.ReplaceAll(value, "+", "%20"))})
	}
	if errors.Join(errs...) != nil {
		return parts{}, errors.New("is a URL with a wrong escape")
	}
	return p, nil
}

// secretName reports whether a parameter of a database URL contains a secret.
func secretName(name string) bool {
	if slices.Contains([]string{"allowCleartextPasswords", "allowNativePasswords", "allowOldPasswords"}, name) { // switches of MySQL's driver
		return false
	}
	name = strings.ToLower(name)
	return strings.Contains(name, "password") || strings.Contains(name, "passwd") || strings.Contains(name, "secret") || strings.Contains(name, "token")
}

// link parses the URL of a database.
func (r *resolver) link(text string, trusted bool) (Link, error) {
	if onlyReferences(text) {
		value, _, err := r.expand(text)
		if err != nil {
			return Link{}, err
		}
		if strings.HasPrefix(value, sqliteScheme+"://") && !strings.Contains(value, "?") { // the path of a file is not a secret
			r.secrets = slices.DeleteFunc(r.secrets, func(s string) bool { return s == value })
		}
		text, trusted = strings.ReplaceAll(value, "${", "$${"), true
	}
	p, err := takeApart(text)
	if err != nil {
		return Link{}, fmt.Errorf("%w: write postgres://user@host:5432/name, mysql://… or sqlite:///path", err)
	}
	if p.hasPassword && p.password != "" && !trusted && !onlyReferences(p.password) {
		return Link{}, errPlainSecret
	}
	var errs []error
	get := func(s string) string {
		v, _, err := r.expand(s)
		errs = append(errs, err)
		return v
	}
	l := Link{Scheme: p.scheme, Host: get(p.host), Name: get(p.path), user: get(p.user), query: make(map[string][]transport.Secret)}
	l.password = transport.NewSecret(get(p.password))
	if trusted && p.password != "" {
		r.secrets = append(r.secrets, l.password.Reveal())
	}
	for _, q := range p.query {
		if secretName(q.name) && !trusted && !onlyReferences(q.value) {
			return Link{}, errPlainSecret
		}
		value := get(q.value)
		l.query[q.name] = append(l.query[q.name], transport.NewSecret(value))
		if trusted && secretName(q.name) && value != "" {
			r.secrets = append(r.secrets, value)
		}
	}
	if alias, ok := map[string]string{"postgresql": postgresScheme, "mariadb": mysqlScheme}[l.Scheme]; ok {
		l.Scheme = alias
	}
	return l, errors.Join(errs...)
}

var errPlainSecret = errors.New("contains a password in plain text: write ${env:NAME} or ${file:/path} instead")

// GoString is String.
func (l Link) GoString() string { return l.String() }
