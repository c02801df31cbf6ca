package cli

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/safetext/input"
)

// login identifies the sender of a request. who returns false if it has refused the request; it has
// then written the response.
type login interface {
	who(w http.ResponseWriter, r *http.Request) (console.User, bool)
}

type userKey struct{}

// guard passes requests to next if login has identified their sender.
func guard(l login, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if u, ok := l.who(w, r); ok {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, u)))
		}
	})
}

func userOf(r *http.Request) console.User {
	u, _ := r.Context().Value(userKey{}).(console.User)
	return u
}

// token lets in the user who started the command. The secret is the first part of each path. A cookie
// would not do, because a browser sends it to all ports of a host, and so to other users' programs.
type token struct {
	secret string
	user   console.User
}

func (t token) who(w http.ResponseWriter, r *http.Request) (console.User, bool) {
	first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case !hmac.Equal([]byte(first), []byte(t.secret)):
		http.Error(w, "Open the URL that seambus console printed. It changes at every startup.", http.StatusUnauthorized)
	case r.URL.Path == "/"+t.secret: // the pages have relative links
		http.Redirect(w, r, "/"+t.secret+"/", http.StatusSeeOther)
	default:
		return t.user, true
	}
	return console.User{}, false
}

// isLoopback reports whether only this machine can reach an address, which may have a port. It
// returns true for an address without a host; see [listen].
func isLoopback(address string) bool {
	host := address
	if h, _, err := net.SplitHostPort(address); err == nil {
		host = h
	}
	ip := net.ParseIP(strings.Trim(host, "[]"))
	return host == "" || host == "localhost" || ip != nil && ip.IsLoopback()
}

// proxied reads the user's name from a header that a proxy sets.
type proxied struct {
	header string
	rights func(name string) console.User
}

func (p proxied) who(w http.ResponseWriter, r *http.Request) (console.User, bool) {
	names := r.Header.Values(p.header)
	if len(names) != 1 || strings.TrimSpace(names[0]) == "" {
		http.Error(w, "The proxy did not send a user name.", http.StatusUnauthorized)
		return console.User{}, false
	}
	return p.rights(names[0]), true
}

const (
	// wrongPasswordPause is the time after a wrong password in which no other one is checked for the
	// same name and client address.
	wrongPasswordPause = time.Second
	// checkedCookie proves that the password of a request has been checked. It is no login by itself.
	checkedCookie = "seambus_checked"
)

// passwords checks names and passwords against bcrypt hashes, and slows guesses down.
//
// A right password waits behind the wrong ones, because a quick answer would reveal it. A browser that
// has logged in has a cookie and never waits, so guesses cannot shut its user out.
type passwords struct {
	rights func(name string) console.User
	hashes map[string][]byte
	none   []byte // unknown names are compared with this hash, so that they take as long as known ones
	key    []byte // of sign

	turns   [1 << 12]chan struct{} // semaphores, by a hash of name and client address
	hashing sync.Mutex             // guesses use at most one core
}

func readPasswords(file string, rights func(name string) console.User) (*passwords, error) {
	text, err := input.ReadFile(file, 4<<20)
	if err != nil {
		return nil, fmt.Errorf("%w: --password-file: %w", errUsage, err)
	}
	p := &passwords{rights: rights, hashes: make(map[string][]byte), key: []byte(rand.Text())}
	for i := range p.turns {
		p.turns[i] = make(chan struct{}, 1)
	}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, hash, _ := strings.Cut(line, ":")
		if _, err := bcrypt.Cost([]byte(hash)); err != nil || name == "" {
			return nil, fmt.Errorf("%w: --password-file: line %d is not name:hash with a bcrypt hash: generate it with htpasswd -nB NAME", errUsage, n)
		}
		p.hashes[name], p.none = []byte(hash), []byte(hash)
	}
	if len(p.hashes) == 0 {
		return nil, fmt.Errorf("%w: --password-file: %s contains no users", errUsage, file)
	}
	return p, nil
}

func (p *passwords) who(w http.ResponseWriter, r *http.Request) (console.User, bool) {
	name, password, _ := r.BasicAuth()
	proof := hex.EncodeToString(p.sign("password", name, password))
	if c, err := r.Cookie(checkedCookie); err == nil && hmac.Equal([]byte(c.Value), []byte(proof)) {
		return p.rights(name), true
	}
	if name == "" || !p.acceptsInTurn(r, name, password) {
		w.Header().Set("WWW-Authenticate", `Basic realm="Seambus console", charset="UTF-8"`)
		http.Error(w, "Log in to see the console.", http.StatusUnauthorized)
		return console.User{}, false
	}
	//nolint:gosec // it cannot be Secure, because the command serves plain HTTP
	http.SetCookie(w, &http.Cookie{Name: checkedCookie, Value: proof, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	return p.rights(name), true
}

// sign returns a digest that only this process can compute.
func (p *passwords) sign(parts ...string) []byte {
	mac := hmac.New(sha256.New, p.key)
	sayf(mac, "%q", parts)
	return mac.Sum(nil)
}

// acceptsInTurn checks a password after the earlier ones for this name from the same address.
func (p *passwords) acceptsInTurn(r *http.Request, name, password string) bool {
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	turn := p.turns[int(binary.BigEndian.Uint16(p.sign("turn", name, client)))%len(p.turns)]
	select {
	case turn <- struct{}{}:
	case <-r.Context().Done():
		return false
	}
	if !p.accepts(name, password) {
		time.AfterFunc(wrongPasswordPause, func() { <-turn })
		return false
	}
	<-turn
	return true
}

func (p *passwords) accepts(name, password string) bool {
	hash, found := p.hashes[name]
	if !found {
		hash = p.none
	}
	p.hashing.Lock()
	defer p.hashing.Unlock()
	return bcrypt.CompareHashAndPassword(hash, []byte(password)) == nil && found
}
