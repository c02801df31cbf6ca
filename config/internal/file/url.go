package file

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/safetext/password"
)

const sqliteScheme = "sqlite"

// parts contains the parts of a URL. Unlike net/url it allows a list of hosts, and references in
// any place.
type parts struct {
	scheme, user, password, host, path string
	query                              []pair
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
			user, secret, _ := strings.Cut(authority[:at], ":")
			p.user, p.password = back(user), back(secret)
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
		return parts{}, errors.New("is a URL with an invalid escape sequence")
	}
	return p, nil
}

var referenceInScheme = regexp.MustCompile(`^[a-z0-9+._-]*(\$\{[^{}]*\})+`)

// expandStart resolves the references with which a URL begins. They stand for its scheme, for its first
// parts, or for all of it. It also returns whether the result may contain a secret directly.
func (r *Resolver) expandStart(text string, trusted bool) (string, bool, error) {
	start := referenceInScheme.FindString(text)
	if start == "" {
		return text, trusted, nil
	}
	rest := text[len(start):]
	if strings.HasPrefix(rest, "://") {
		scheme, err := r.peek(start)
		return literal(scheme) + rest, trusted, err
	}
	value, _, err := r.expand(start)
	if err != nil {
		return "", false, err
	}
	if strings.Contains(value, "?") && strings.Contains(rest, "?") {
		return "", false, errors.New("has a ? after a reference whose value has parameters: write & instead")
	}
	address, _, _ := strings.Cut(rest, "?")
	if strings.Contains(address, "@") || !strings.Contains(value, "://") && rest != "" { // the file has the login
		return literal(value) + rest, trusted, nil
	}
	if p, _ := takeApart("x://?"+strings.ReplaceAll(rest, "?", "&"), false); !trusted && p.hasPlainSecret() {
		return "", false, errPlainSecret
	}
	return literal(value) + rest, true, nil
}

// expandURL resolves the references in a URL, and escapes their values in the login and the
// parameters. The rest stays as it was written.
func (r *Resolver) expandURL(text string, trusted bool) (string, error) {
	text, trusted, err := r.expandStart(text, trusted)
	if err != nil {
		return "", err
	}
	p, err := takeApart(text, false)
	if err != nil {
		return "", fmt.Errorf("%w: write scheme://host?key=value", err)
	}
	if !trusted && p.hasPlainSecret() {
		return "", errPlainSecret
	}
	var errs []error
	text = reference.ReplaceAllStringFunc(text, func(ref string) string {
		value, _, err := r.expand(ref)
		errs = append(errs, err)
		if strings.Contains(p.host+p.path, ref) {
			return value
		}
		return strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
	})
	return text, errors.Join(errs...)
}

// DatabaseURL is the URL of a database with the values of its references. Its parts keep their escapes.
type DatabaseURL struct {
	Scheme, User, Password, Host, Path string
	Query                              [][2]string // names and values, in order
	Doubt                              password.Doubt
	Trusted                            bool // it comes from a variable or a file, so it may contain secrets directly
}

// DatabaseURL splits the URL of a database, and resolves its references. If trusted is false, it
// refuses a password in plain text.
func (r *Resolver) DatabaseURL(text string, trusted bool) (DatabaseURL, error) {
	text, trusted, err := r.expandStart(text, trusted)
	if err != nil {
		return DatabaseURL{}, err
	}
	if strings.HasPrefix(text, sqliteScheme+"://") && !strings.Contains(text, "?") { // the path of a file is not a secret
		r.secrets = slices.DeleteFunc(r.secrets, func(s string) bool { return literal(s) == text })
	}
	p, err := takeApart(text, false)
	if err != nil {
		return DatabaseURL{}, fmt.Errorf("%w: write postgres://user@host:5432/name, mysql://… or sqlite:///path", err)
	}
	if !trusted && isPlain(p.password) {
		return DatabaseURL{}, errPlainSecret
	}
	var errs []error
	resolve := func(s string) string {
		return reference.ReplaceAllStringFunc(s, func(ref string) string {
			v, _, err := r.expand(ref)
			errs = append(errs, err)
			return EscapeValue(v)
		})
	}
	u := DatabaseURL{
		Scheme: p.scheme, Path: resolve(p.path), Host: resolve(p.host), Doubt: p.doubt,
		User: resolve(p.user), Password: resolve(p.password), Trusted: trusted,
	}
	for _, q := range p.query {
		if password.IsSecret(Unescape(q.name)) && !trusted && !onlyReferences(q.value) {
			return DatabaseURL{}, errPlainSecret
		}
		u.Query = append(u.Query, [2]string{q.name, resolve(q.value)})
	}
	return u, errors.Join(errs...)
}

// EscapeValue escapes the value of a reference, so that every driver reads it as plain text.
func EscapeValue(value string) string {
	return strings.NewReplacer("%", "%25", "+", "%2B", "&", "%26", " ", "%20").Replace(value)
}

// Unescape decodes a part whose escapes takeApart has checked.
func Unescape(s string) string {
	plain, _ := url.PathUnescape(s)
	return plain
}

var errPlainSecret = errors.New("contains a password in plain text: write ${env:NAME} or ${file:/path} instead")

func (p parts) hasPlainSecret() bool {
	plainParameter := func(q pair) bool { return password.IsSecret(Unescape(q.name)) && isPlain(q.value) }
	return isPlain(p.password) || slices.ContainsFunc(p.query, plainParameter)
}

// isPlain reports whether a secret is written out, at least in part.
func isPlain(secret string) bool { return secret != "" && !onlyReferences(secret) }
