package cli

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"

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

// local treats every sender as the user who started the command. It refuses requests for other host
// names, because a hostile web page could let its own name point to this machine.
type local struct{ user console.User }

func (l local) who(w http.ResponseWriter, r *http.Request) (console.User, bool) {
	if !isLoopback(r.Host) {
		http.Error(w, "This is not the host of the console. Use localhost or 127.0.0.1.", http.StatusMisdirectedRequest)
		return console.User{}, false
	}
	return l.user, true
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
		http.Error(w, "The proxy has not sent your name.", http.StatusUnauthorized)
		return console.User{}, false
	}
	return p.rights(names[0]), true
}

// passwords checks names and passwords against bcrypt hashes.
type passwords struct {
	rights func(name string) console.User
	hashes map[string][]byte
	none   []byte // unknown names are compared with this hash, so that they take as long as known ones

	mu    sync.Mutex
	known map[[sha256.Size]byte]string // accepted names by a digest of name and password, because bcrypt is slow on purpose
	salt  string
}

func readPasswords(file string, rights func(name string) console.User) (*passwords, error) {
	text, err := input.ReadFile(file, 4<<20)
	if err != nil {
		return nil, fmt.Errorf("%w: --password-file: %w", errUsage, err)
	}
	p := &passwords{rights: rights, hashes: make(map[string][]byte), known: make(map[[sha256.Size]byte]string), salt: rand.Text()}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, hash, _ := strings.Cut(line, ":")
		if _, err := bcrypt.Cost([]byte(hash)); err != nil || name == "" {
			return nil, fmt.Errorf("%w: --password-file: line %d is not name:hash with a bcrypt hash: make it with htpasswd -nB NAME", errUsage, n)
		}
		p.hashes[name], p.none = []byte(hash), []byte(hash)
	}
	if len(p.hashes) == 0 {
		return nil, fmt.Errorf("%w: --password-file: %s has no names", errUsage, file)
	}
	return p, nil
}

func (p *passwords) who(w http.ResponseWriter, r *http.Request) (console.User, bool) {
	name, password, _ := r.BasicAuth()
	if !p.accepts(name, password) {
		w.Header().Set("WWW-Authenticate", `Basic realm="Seambus console", charset="UTF-8"`)
		http.Error(w, "Log in to see the console.", http.StatusUnauthorized)
		return console.User{}, false
	}
	return p.rights(name), true
}

func (p *passwords) accepts(name, password string) bool {
	if name == "" {
		return false
	}
	digest := sha256.Sum256([]byte(p.salt + name + "\x00" + password))
	p.mu.Lock()
	defer p.mu.Unlock() // one guess at a time, so that guessing cannot use up the machine
	if p.known[digest] == name {
		return true
	}
	hash, found := p.hashes[name]
	if !found {
		hash = p.none
	}
	if bcrypt.CompareHashAndPassword(hash, []byte(password)) != nil || !found {
		return false
	}
	p.known[digest] = name
	return true
}
